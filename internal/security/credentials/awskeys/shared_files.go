package awskeys

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"barnabas/internal/base/textfile"

	"github.com/aws/aws-sdk-go-v2/config"
)

// SharedFileVersions changes when the shared credentials file or the shared configuration file does.
type SharedFileVersions [2]fileVersion

// fileVersion is zero for a file that cannot be found.
type fileVersion struct{ size, modifiedNanos int64 }

func sharedCredentialsFile() string {
	return cmp.Or(os.Getenv("AWS_SHARED_CREDENTIALS_FILE"), config.DefaultSharedCredentialsFilename())
}

func sharedConfigFile() string {
	return cmp.Or(os.Getenv("AWS_CONFIG_FILE"), config.DefaultSharedConfigFilename())
}

// StatSharedFiles returns the current versions of the shared files.
func StatSharedFiles() (versions SharedFileVersions) {
	for i, path := range [...]string{sharedCredentialsFile(), sharedConfigFile()} {
		if info, err := os.Stat(path); err == nil {
			versions[i] = fileVersion{size: info.Size(), modifiedNanos: info.ModTime().UnixNano()}
		}
	}
	return versions
}

// ProfileRegion returns the region in AWS's shared files, or empty text.
func ProfileRegion() string {
	name := cmp.Or(os.Getenv("AWS_PROFILE"), os.Getenv("AWS_DEFAULT_PROFILE"), config.DefaultSharedConfigProfile)
	profile, err := config.LoadSharedConfigProfile(context.Background(), name, func(o *config.LoadSharedConfigOptions) {
		o.ConfigFiles = []string{sharedConfigFile()}
		o.CredentialsFiles = []string{sharedCredentialsFile()}
	})
	if err != nil { // The lookup of credentials reports it, if it needs the profile.
		return ""
	}
	return profile.Region
}

// checkSharedFile returns an error if the SDK cannot open or decode a shared file, because it takes such a file
// for an absent one. Without a named file, a home directory that the worker may not enter has no file.
func checkSharedFile(named, standard string) error {
	if _, err := os.Lstat(standard); err != nil && named == "" {
		return nil
	}
	path := cmp.Or(named, standard)
	data, err := textfile.ReadBytes(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("a shared AWS file may name other credentials than the machine's role; make it readable or remove it: %w", err)
	}
	isMarked := bytes.HasPrefix(data, []byte(textfile.Mark))
	isWide := bytes.IndexByte(data, 0) >= 0
	hasLoneCR := bytes.Count(data, []byte("\r")) > bytes.Count(data, []byte("\r\n"))
	if isMarked || isWide || hasLoneCR {
		return fmt.Errorf("%s may name other credentials than the machine's role, but AWS's SDK cannot read it; "+
			"save it as UTF-8 without a byte-order mark, with LF or CRLF line ends", path)
	}
	return nil
}
