package kit

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
)

// InstallMirror fetches the jars of Apache Kafka's MirrorMaker with Maven, once per user. It returns
// a directory for a worker's plugin.path; the jars are in its subdirectory "mirror".
func InstallMirror() (string, error) {
	return installed([]string{"connect-mirror", ApacheVersion}, func(dir string) error {
		var lines [][]string
		for _, name := range []string{"connect-mirror", "connect-mirror-client"} {
			lines = append(lines, []string{"mvn", "-q", "-B", "dependency:copy", "-Dartifact=org.apache.kafka:" + name + ":" + ApacheVersion,
				"-DoutputDirectory=" + filepath.Join(dir, "plugins", "mirror")})
		}
		return commands(dir, lines...)
	}, "plugins")
}

// MirrorMaker is a dedicated MirrorMaker of either kind as a process.
type MirrorMaker struct {
	file string // without extension
	proc *Process
}

// NewMirrorMaker writes the properties ("key=value") to dir. They override the kit's: one replica
// and one partition for internal topics. The process is killed when the test ends, and a failed
// test shows the end of its log.
func NewMirrorMaker(t Test, dir string, properties ...string) (*MirrorMaker, error) {
	m := &MirrorMaker{file: filepath.Join(dir, "mm2")}
	var text strings.Builder
	text.WriteString("offset.storage.partitions=1\nstatus.storage.partitions=1\n")
	for _, prefix := range []string{"", "offset.storage.", "status.storage.", "config.storage.", "offset-syncs.topic.", "checkpoints.topic.", "heartbeats.topic."} {
		text.WriteString(prefix + "replication.factor=1\n")
	}
	t.Cleanup(func() {
		if err := m.Kill(); err != nil {
			t.Error(err)
		}
		if t.Failed() {
			t.Logf("log of MirrorMaker:\n%s", tail(m.LogFile()))
		}
	})
	return m, os.WriteFile(m.file+".properties", []byte(text.String()+strings.Join(properties, "\n")+"\n"), 0o600)
}

// LogFile holds the output of all runs.
func (m *MirrorMaker) LogFile() string { return m.file + ".log" }

// Launch starts the process with further arguments, and does not wait for it.
func (m *MirrorMaker) Launch(s Server, args ...string) (err error) {
	var line []string
	switch s := s.(type) {
	case *Barnabas:
		line = []string{s.Binary, "connect-mirror-maker"}
	case *Apache:
		plugins, err := InstallMirror()
		if err != nil {
			return err
		}
		classPath := s.ClassPath() + string(os.PathListSeparator) + filepath.Join(plugins, "mirror", "*")
		// The last class path counts.
		line = s.java("384m", "INFO", fastStart, "-cp", classPath, "org.apache.kafka.connect.mirror.MirrorMaker").Args
	}
	m.proc, err = startProcess(m.LogFile(), line[0], nil, append(append(line[1:], m.file+".properties"), args...)...)
	return err
}

// Crashed returns an error with the end of the log if the process has ended by itself.
func (m *MirrorMaker) Crashed() error {
	if m.proc == nil {
		return nil
	}
	select {
	case <-m.proc.Ended():
		return fmt.Errorf("MirrorMaker has ended by itself:\n%s", tail(m.LogFile()))
	default:
		return nil
	}
}

// Stop asks the process to end (SIGTERM) and waits.
func (m *MirrorMaker) Stop() error { return m.end(syscall.SIGTERM) }

// Kill sends SIGKILL and waits. It is an error if the process has already ended by itself.
func (m *MirrorMaker) Kill() error { return m.end(syscall.SIGKILL) }

func (m *MirrorMaker) end(s syscall.Signal) error {
	if m.proc == nil {
		return nil
	}
	err := errors.Join(m.Crashed(), m.proc.Signal(s))
	m.proc = nil
	return err
}
