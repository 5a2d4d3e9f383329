package ports

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"time"
)

// holdLimit is the age at which a hold counts as left behind by a killed process.
const holdLimit = time.Hour

// Hold keeps a reserved port from being reserved again after its Release, until end is called. It uses
// an empty temporary directory, for an owner that may not keep a descriptor open.
func Hold(at netip.AddrPort) (end func() error, err error) {
	path := holdPath(at)
	if err := os.Mkdir(path, 0o700); err != nil {
		return nil, err
	}
	return func() error { return os.RemoveAll(path) }, nil
}

// CheckHold returns an error if a port is held. It removes a hold that has expired.
func CheckHold(at netip.AddrPort) error {
	path := holdPath(at)
	if info, err := os.Lstat(path); err == nil {
		if time.Since(info.ModTime()) < holdLimit {
			return fmt.Errorf("%s is held by %s", at, path)
		}
		return os.Remove(path)
	}
	return nil
}

func holdPath(at netip.AddrPort) string {
	return filepath.Join(os.TempDir(), fmt.Sprint("barnabas-port-", at.Port()))
}
