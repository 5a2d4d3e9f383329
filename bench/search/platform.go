package main

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"

	"barnabas/test/kit"
)

// platform is a broker and a console, each in its own process.
type platform struct {
	dir             string
	broker, console string
	running         []*exec.Cmd
}

func startPlatform(dir string) (*platform, error) {
	p := &platform{dir: dir}
	ports, err := kit.FreePorts(4)
	if err != nil {
		return p, err
	}
	address := func(i int) string { return fmt.Sprint("127.0.0.1:", ports[i]) }
	p.broker = address(0)
	p.console = "http://" + address(3)
	listeners := "PLAINTEXT://" + address(0) + ",CONTROLLER://" + address(1)
	err = p.start("server", "listeners="+listeners, "advertised.listeners="+listeners, "barnabas.admin.listener="+address(2),
		"log.dirs="+filepath.Join(dir, "data"), fmt.Sprint("num.partitions=", partitions))
	if err != nil {
		return p, err
	}
	return p, p.start("console", "listeners="+p.console, "bootstrap.servers="+p.broker)
}

func (p *platform) consolePID() int { return p.running[1].Process.Pid }

// start returns when the command has printed its first line, which says that it is ready.
func (p *platform) start(command string, settings ...string) (err error) {
	log, err := os.Create(filepath.Join(p.dir, command+".log"))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, log.Close()) }()
	cmd := exec.Command(*binary, command)
	for _, setting := range settings {
		cmd.Args = append(cmd.Args, "--override", setting)
	}
	cmd.Stderr = log
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return err
	}
	p.running = append(p.running, cmd)
	if !bufio.NewScanner(out).Scan() {
		text, _ := os.ReadFile(log.Name()) // the error below says enough without it
		return fmt.Errorf("%s did not start: %s", command, text)
	}
	return nil
}

// stop ignores exit statuses, which say nothing about the figures.
func (p *platform) stop() {
	for _, cmd := range slices.Backward(p.running) {
		_ = cmd.Process.Signal(syscall.SIGTERM)
		_ = cmd.Wait()
	}
}
