package main

import (
	"fmt"
	"path/filepath"

	"barnabas/bench/launch"
	"barnabas/test/kit"
)

// platform is a broker and a console, each in its own process.
type platform struct {
	launch.Processes
	broker, console string
}

func startPlatform(dir string) (*platform, error) {
	p := &platform{Binary: *binary, Dir: dir}
	ports, err := kit.FreePorts(4)
	if err != nil {
		return p, err
	}
	address := func(i int) string { return fmt.Sprint("127.0.0.1:", ports[i]) }
	p.broker = address(0)
	p.console = "http://" + address(3)
	listeners := "PLAINTEXT://" + address(0) + ",CONTROLLER://" + address(1)
	err = p.Start("server", "listeners="+listeners, "advertised.listeners="+listeners, "barnabas.admin.listener="+address(2),
		"log.dirs="+filepath.Join(dir, "data"), fmt.Sprint("num.partitions=", partitions))
	if err != nil {
		return p, err
	}
	return p, p.Start("console", "listeners="+p.console, "bootstrap.servers="+p.broker)
}

func (p *platform) consolePID() int { return p.LastPID() }
