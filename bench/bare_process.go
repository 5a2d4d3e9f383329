package main

import (
	"bufio"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"slices"
	"syscall"

	"barnabas/bench/bare"
	"barnabas/bench/load"
	"barnabas/test/kit"
)

// bareVariable makes this program the bare server, with its files in the directory that it names.
// The arguments are the floor, its own address and those of its peers.
const bareVariable = "BENCH_BARE_SERVER"

func serveBare(dir string) error {
	l, err := net.Listen("tcp", os.Args[2])
	if err != nil {
		return err
	}
	fmt.Println("listening")
	kind := floor(os.Args[1])
	return bare.Serve(l, bare.Options{Dir: dir, Complete: kind == completeFloor, Sync: kind == syncingFloor, Peers: os.Args[3:]})
}

// bareServers are one process of package bare, or three that replicate.
type bareServers struct {
	dir       string
	addresses []string
	processes []*exec.Cmd
}

func (s *side) startBare(kind floor) (*bareServers, error) {
	count := 1
	if kind == replicatingFloor || kind == syncingFloor {
		count = clusterNodes
	}
	ports, err := kit.FreePorts(count)
	if err != nil {
		return nil, err
	}
	b := &bareServers{}
	for _, port := range ports {
		b.addresses = append(b.addresses, fmt.Sprint("127.0.0.1:", port))
	}
	b.dir, err = os.MkdirTemp(s.root, "bare-")
	if err != nil {
		return nil, err
	}
	for i := range count {
		args := slices.Concat([]string{string(kind)}, b.addresses[i:], b.addresses[:i])
		if err := s.onDisk(func() error { return b.start(args) }); err != nil {
			return nil, errors.Join(err, b.stop())
		}
	}
	return b, nil
}

func (b *bareServers) start(args []string) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp(b.dir, "")
	if err != nil {
		return err
	}
	process := exec.Command(self, args...)
	process.Env = append(os.Environ(), bareVariable+"="+dir)
	process.Stderr = os.Stderr
	process.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	out, err := process.StdoutPipe()
	if err != nil {
		return err
	}
	if err := process.Start(); err != nil {
		return err
	}
	b.processes = append(b.processes, process)
	_, err = bufio.NewReader(out).ReadString('\n')
	return err
}

// newTopic returns a topic of the shape that the broker gets. A bare server needs no creation.
func (b *bareServers) newTopic() (load.Topic, error) {
	t := load.Topic{Partitions: connections}
	if len(b.addresses) > 1 {
		t = load.Topic{Partitions: clusterPartitions, Leaders: b.addresses}
	}
	_, err := rand.Read(t.ID[:])
	return t, err
}

func (b *bareServers) pids() (pids []int) {
	for _, p := range b.processes {
		pids = append(pids, p.Process.Pid)
	}
	return pids
}

func (b *bareServers) stop() (err error) {
	for _, p := range b.processes {
		err = errors.Join(err, p.Process.Kill())
		_ = p.Wait() // reports the kill
	}
	return errors.Join(err, os.RemoveAll(b.dir))
}
