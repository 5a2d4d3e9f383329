package config

import (
	"os"
	"slices"
	"strings"
)

// mount is a line of /proc/self/mountinfo.
type mount struct {
	source string // the directory of its file system that is mounted
	point  string
	memory bool // tmpfs
}

// readMounts returns the mounts in that file, and none if it cannot be read. Paths keep their
// escapes, because no path that is looked for has a blank or a backslash.
func readMounts(file string) (mounts []mount) {
	text, _ := os.ReadFile(file)
	for line := range strings.Lines(string(text)) {
		if fields := strings.Fields(line); len(fields) > 4 {
			mounts = append(mounts, mount{source: fields[3], point: fields[4], memory: strings.Contains(line, " - tmpfs ")})
		}
	}
	return mounts
}

// anonymous reports whether a container engine made the volume for one container. Docker, Podman
// and containerd name such a volume with 64 hexadecimal digits.
func (m mount) anonymous() bool {
	parts := strings.Split(strings.TrimSuffix(m.source, "/_data"), "/")
	name := parts[len(parts)-1]
	return slices.Contains(parts, "volumes") && len(name) == 64 && strings.Trim(name, "0123456789abcdef") == ""
}

// volumeOf returns the mount that holds dir, if the container's definition names one.
func (i image) volumeOf(dir string) (found mount, ok bool) {
	for _, m := range i.mounts {
		if strings.HasPrefix(dir+"/", m.point+"/") && len(m.point) >= len(found.point) {
			found = m
		}
	}
	return found, found.point != "" && !found.anonymous()
}
