package datagen

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"barnabas/client"
	"barnabas/internal/base/properties"
	"barnabas/internal/base/testwait"
)

// devRun is one run of barnabas dev.
type devRun struct {
	*exec.Cmd
	servers, registry string
}

func startDev(t *testing.T, binary, dir string, flags ...string) devRun {
	output, err := os.Create(filepath.Join(t.TempDir(), "output"))
	check(t, err)
	run := devRun{Cmd: exec.Command(binary, append([]string{"dev", "--dir", dir}, flags...)...)}
	run.Stdout = output
	run.Stderr = output
	check(t, errors.Join(run.Start(), output.Close()))
	t.Cleanup(func() {
		if run.ProcessState == nil {
			run.stop(t)
		}
	})
	ready := regexp.MustCompile(`(?s)schema-registry +https?://(\S+).*\n  demo +topics.*bootstrap +(\S+)\n`)
	testwait.NoError(t, "the demonstration", func() error {
		text, err := os.ReadFile(output.Name())
		check(t, err)
		match := ready.FindStringSubmatch(string(text))
		if match == nil {
			return fmt.Errorf("the demonstration has not started:\n%s", text)
		}
		run.registry = match[1]
		run.servers = match[2]
		return nil
	})
	return run
}

func (r devRun) stop(t *testing.T) {
	check(t, r.Process.Signal(syscall.SIGTERM))
	check(t, r.Wait())
}

// awaitDemo waits until the group has read a record that each connector has written in this run.
func awaitDemo(t *testing.T, login client.Properties) {
	admin, err := client.NewAdmin(login)
	check(t, err)
	defer func() { check(t, admin.Close()) }()
	for _, topic := range []string{"demo-pageviews", "demo-orders", "demo-users"} {
		partitions := []client.TopicPartition{{Topic: topic}, {Topic: topic, Partition: 1}, {Topic: topic, Partition: 2}}
		var ends map[client.TopicPartition]int64
		testwait.NoError(t, "the end offsets", func() (err error) {
			ends, err = admin.ListOffsets(t.Context(), client.LatestOffset, partitions...)
			return err
		})
		testwait.NoError(t, "the reader's progress", func() error {
			committed, err := admin.ListConsumerGroupOffsets(t.Context(), "demo-reader")
			if !slices.ContainsFunc(partitions, func(p client.TopicPartition) bool { return committed[p].Offset > ends[p] }) {
				return fmt.Errorf("the group has not passed %v: %v, %v", ends, committed, err)
			}
			return nil
		})
	}
}

func TestDemoRunsAndResumes(t *testing.T) {
	longForm(t)
	binary := build(t).Binary
	for _, flags := range []string{"--nodes 1", "--secure"} {
		t.Run(flags, func(t *testing.T) {
			dir := t.TempDir()
			first := startDev(t, binary, dir, append(strings.Fields(flags), "--port", "0", "--demo")...)
			login := client.Properties{"bootstrap.servers": first.servers}
			if flags == "--secure" {
				list, err := properties.Read(filepath.Join(dir, "security", "admin.properties"))
				check(t, err)
				login = properties.Map(list)
			}
			awaitDemo(t, login)
			first.stop(t)

			// The registry must move to another port, and the connectors must follow it.
			taken, err := net.Listen("tcp", first.registry)
			check(t, err)
			defer func() { check(t, taken.Close()) }()
			second := startDev(t, binary, dir)
			awaitDemo(t, login)
			second.stop(t)

			startDev(t, binary, dir, "--demo")
			awaitDemo(t, login)
		})
	}
}
