// Package localpath refuses text that nobody means as a path, in the place of one that cairn writes
// to. The system would take s3://bucket/prod, ~/data, or a path in quotes for a relative path, and
// the data would end up in a new folder of the working directory.
package localpath

import (
	"fmt"
	"os"
	"regexp"
	"strings"
)

// These texts name what does the job for which somebody has given a URL.
const (
	UseArchive = "To keep the data in S3, start the members with --archive s3://BUCKET/PREFIX"
	UsePipe    = `To upload a snapshot, pipe "cairn snapshot save -" into the tool of your store`
	CopyLater  = "Write to this machine, and copy the result from there"
)

// urlStart matches a scheme, but no drive of Windows. Other tools write "s3:" without slashes.
var urlStart = regexp.MustCompile(`^([A-Za-z][A-Za-z0-9+.-]+://|s3:)`)

// driveInURL matches the start of the path in file:///C:/dir.
var driveInURL = regexp.MustCompile(`^/[A-Za-z]:[/\\]`)

// OfFileURL returns the local path for the path of a file URL. On Windows, the slash before a drive
// belongs only to the URL.
func OfFileURL(goos, path string) string {
	if goos == "windows" && driveInURL.MatchString(path) {
		return path[1:]
	}
	return path
}

// Check returns an error if a path is a URL, or fails CheckSyntax. subject is the option or the
// command that takes the path. The error has only the scheme, because the rest of a URL may have a
// password.
func Check(subject, path, advice string) error {
	start := urlStart.FindString(path)
	if start == "" {
		return CheckSyntax(subject, path)
	}
	if start == "file://" {
		advice = "Write the path without file://"
	}
	folder := strings.TrimSuffix(start, "//")
	if _, err := os.Stat(folder); err == nil {
		advice += fmt.Sprintf(". An earlier run may have written to the local folder ./%s", folder)
	}
	return fmt.Errorf("%s takes a local path, and no URL (%s...). %s", subject, start, advice)
}

// CheckUnlessInUse is Check for the files of a member. It accepts a path that exists: a member that
// has written there must start again.
func CheckUnlessInUse(subject, path, advice string) error {
	if !urlStart.MatchString(path) {
		return CheckSyntax(subject, path)
	}
	if _, err := os.Stat(path); err == nil {
		return nil
	}
	return Check(subject, path, advice)
}
