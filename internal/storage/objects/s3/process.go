package s3

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"runtime"
	"strings"
	"time"
	"unicode"

	"github.com/aws/aws-sdk-go-v2/aws"
)

const (
	// processTimeout is the limit that Amazon's SDK for Go gives to a credential_process.
	processTimeout = time.Minute
	// maxProcessOutput leaves much room: the longest session tokens have a few kilobytes.
	maxProcessOutput = 1 << 20
	// maxProcessComplaint is how much of the standard error of a command a message quotes.
	maxProcessComplaint = 500
)

// keyCommand is a credential_process. The provider of the SDK needs a shell, which a container may
// lack, and its errors quote the output, with the secret key.
type keyCommand string

// Retrieve uses no shell, as Amazon's command line.
func (c keyCommand) Retrieve(context.Context) (aws.Credentials, error) {
	words, err := splitCommand(string(c), runtime.GOOS != "windows")
	if err != nil {
		return aws.Credentials{}, fmt.Errorf("credential_process %w", err)
	}
	if _, err := exec.LookPath(words[0]); err != nil && len(words) == 1 {
		// Amazon's SDK for Go also accepts quotes around the whole command.
		if fields := strings.Fields(words[0]); len(fields) > 1 {
			words = fields
		}
	}

	ctx, cancel := context.WithTimeout(context.Background(), processTimeout)
	defer cancel()
	output := &prefixWriter{limit: maxProcessOutput}
	complaint := &prefixWriter{limit: maxProcessComplaint}
	cmd := exec.CommandContext(ctx, words[0], words[1:]...)
	cmd.Stdout, cmd.Stderr = output, complaint
	cmd.WaitDelay = time.Second // an agent that the command has started may keep the pipes open
	err = cmd.Run()
	if ctx.Err() != nil {
		return aws.Credentials{}, fmt.Errorf("credential_process has not ended within %v: it must "+
			"not wait for input", processTimeout)
	}
	if err != nil && !errors.Is(err, exec.ErrWaitDelay) {
		// Amazon's manual forbids secrets on standard error, because tools log it.
		if text := strings.TrimSpace(string(complaint.bytes)); text != "" {
			err = fmt.Errorf("%w: %q", err, text)
		}
		return aws.Credentials{}, fmt.Errorf("credential_process has failed: %w", err)
	}
	return parseProcessOutput(output.bytes, time.Now())
}

// parseProcessOutput never quotes the output in an error, because it has the secret key.
func parseProcessOutput(output []byte, now time.Time) (keys aws.Credentials, _ error) {
	var printed struct {
		Version         int
		AccessKeyID     string
		SecretAccessKey string
		SessionToken    string
		Expiration      string
	}
	err := json.Unmarshal(output, &printed)
	if err != nil || printed.AccessKeyID == "" || printed.SecretAccessKey == "" {
		return keys, errors.New("credential_process must print JSON with Version, AccessKeyId " +
			"and SecretAccessKey")
	}
	if printed.Version > 1 {
		return keys, fmt.Errorf("credential_process has printed Version %d: cairn knows only 1",
			printed.Version)
	}
	if printed.Expiration != "" {
		expiration, err := parseExpiration(printed.Expiration)
		if err != nil {
			return keys, err
		}
		// The keys must still be valid when a slow request arrives.
		keys.CanExpire, keys.Expires = true, now.Add(expiration.Sub(now)/5*4)
	}
	keys.AccessKeyID, keys.SecretAccessKey = printed.AccessKeyID, printed.SecretAccessKey
	keys.SessionToken = printed.SessionToken
	return keys, nil
}

// parseExpiration also reads the zone of ISO 8601 without a colon, which "date +%z" prints.
func parseExpiration(text string) (time.Time, error) {
	for _, layout := range []string{time.RFC3339, "2006-01-02T15:04:05Z0700"} {
		if expiration, err := time.Parse(layout, text); err == nil {
			return expiration, nil
		}
	}
	return time.Time{}, errors.New("credential_process must print Expiration in the form " +
		"2030-01-02T15:04:05Z")
}

// splitCommand splits at the spaces outside of quotes, and expands nothing. A word that begins with
// "#" or ";" begins a comment. Without escapes, a backslash is a letter, as in paths of Windows.
func splitCommand(command string, hasEscapes bool) (words []string, _ error) {
	var word strings.Builder
	var quote rune
	var isInWord, isEscaped, isInComment bool
	for _, r := range command + " " {
		switch {
		case isInComment:
			isInComment = r != '\n'
		case isEscaped && r == '\n': // a shell joins such lines
			isInWord, isEscaped = word.Len() > 0, false
		case isEscaped:
			if quote == '"' && r != '"' && r != '\\' {
				word.WriteByte('\\') // between quotes, it escapes only these two
			}
			word.WriteRune(r)
			isEscaped = false
		case r == '\\' && hasEscapes && quote != '\'':
			isInWord, isEscaped = true, true
		case quote != 0 && r == quote:
			quote = 0
		case quote != 0:
			word.WriteRune(r)
		case r == '"' || r == '\'':
			isInWord, quote = true, r
		case unicode.IsSpace(r):
			if isInWord {
				words = append(words, word.String())
			}
			word.Reset()
			isInWord = false
		case !isInWord && (r == '#' || r == ';'):
			isInComment = true
		default:
			word.WriteRune(r)
			isInWord = true
		}
	}
	if isInWord {
		return nil, errors.New("lacks a closing quote, or ends with a backslash")
	}
	if len(words) == 0 {
		return nil, errors.New("names no program")
	}
	return words, nil
}

// prefixWriter keeps the first bytes that it gets, and drops the others.
type prefixWriter struct {
	bytes []byte
	limit int
}

func (w *prefixWriter) Write(p []byte) (int, error) {
	w.bytes = append(w.bytes, p[:min(len(p), w.limit-len(w.bytes))]...)
	return len(p), nil
}
