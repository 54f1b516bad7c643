package s3

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// The SDK reads the profiles, but it drops each line that it does not understand, and it changes
// the text of a command. This file looks at the text where that would lead to another identity.

var (
	headerLine   = regexp.MustCompile(`^\s*\[\s*([^#;]*?)\s*\]\s*([#;].*)?\s*$`)
	commandLine  = regexp.MustCompile(`(?i)^\s*credential_process\s*[=:](.*)`)
	identityLine = regexp.MustCompile(`(?i)^\s*(aws_(access|secret|session)_|credential_|role_arn|` +
		`source_profile|sso_|web_identity_)`)
)

// isBlank is also true for a comment.
func isBlank(line string) bool {
	line = strings.TrimSpace(line)
	return line == "" || line[0] == '#' || line[0] == ';'
}

func indentation(line string) int { return len(line) - len(strings.TrimLeft(line, " \t")) }

// checkHeaders refuses settings that the SDK would give to no profile, or to the one above them. It
// quotes no line, because that may have a secret.
func (f profileFile) checkHeaders() error {
	for _, mark := range []string{"\xef\xbb\xbf", "\xff\xfe", "\xfe\xff"} {
		if strings.HasPrefix(f.text, mark) {
			return fmt.Errorf("%s begins with a byte order mark: save it as UTF-8 without one",
				f.path)
		}
	}
	isInProfile := false
	for i, line := range strings.Split(f.text, "\n") {
		switch {
		case headerLine.MatchString(line):
			isInProfile = true
		case strings.HasPrefix(line, "["):
			return fmt.Errorf("%s, line %d: write the name of the profile as [NAME]", f.path, i+1)
		case !isInProfile && identityLine.MatchString(line):
			return fmt.Errorf("%s, line %d: the setting is in no profile: put [default] above it",
				f.path, i+1)
		}
	}
	return nil
}

// linesOf returns the lines of a profile without comments. Those that count more come later.
func (f profileFiles) linesOf(name string) (lines []string) {
	collect := func(file profileFile, header string) {
		isInside := false
		for line := range strings.Lines(file.text) {
			if match := headerLine.FindStringSubmatch(line); match != nil {
				isInside = oneSpace(match[1]) == oneSpace(header)
			} else if isInside && !isBlank(line) {
				lines = append(lines, line)
			}
		}
	}
	if name == "default" {
		collect(f.config, name)
	}
	collect(f.config, "profile "+name)
	collect(f.credentials, name)
	return lines
}

// mentionsIdentity reports whether somebody has tried to give the profile an identity.
func (p *profile) mentionsIdentity() bool {
	return slices.ContainsFunc(p.files.linesOf(p.name), identityLine.MatchString)
}

// commandAsWritten returns the credential_process of the origin as Amazon's command line reads it.
// The SDK drops an indented line with "=", such as --role=backup, and the first and last quote.
func (p *profile) commandAsWritten() string {
	command := p.origin().CredentialProcess
	lines := p.files.linesOf(p.origin().Profile)
	for i, line := range lines {
		match := commandLine.FindStringSubmatch(line)
		if match == nil {
			continue
		}
		command = strings.TrimSpace(match[1])
		for _, next := range lines[i+1:] {
			if indentation(next) <= indentation(line) {
				break
			}
			command += "\n" + strings.TrimSpace(next)
		}
	}
	return command
}

// oneSpace makes one space of each run of spaces and line ends.
func oneSpace(text string) string { return strings.Join(strings.Fields(text), " ") }
