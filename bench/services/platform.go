package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"time"

	"barnabas/bench/launch"
	"barnabas/bench/proc"
	"barnabas/test/kit"
)

// settle is how long a process idles before its memory is read.
const settle = 2 * time.Second

// platform is the processes under test, by their addresses.
type platform struct {
	launch.Processes
	broker, registry, proxy, bare string
}

// startPlatform starts the processes, and prints how long each takes and how much memory it idles in.
func startPlatform(dir string) (*platform, error) {
	p := &platform{Binary: *binary, Dir: dir}
	ports, err := kit.FreePorts(6)
	if err != nil {
		return p, err
	}
	address := func(i int) string { return fmt.Sprint("127.0.0.1:", ports[i]) }
	p.broker = address(0)
	p.registry = "http://" + address(3)
	p.proxy = "http://" + address(4)
	p.bare = "http://" + address(5)
	fmt.Println("| Process | Ready, ms | Idle RssAnon, MB | Idle RSS, MB |\n|---|---|---|---|")
	err = p.measure("server", "", "listeners=PLAINTEXT://"+address(0)+",CONTROLLER://"+address(1), "advertised.listeners=PLAINTEXT://"+address(0)+",CONTROLLER://"+address(1),
		"barnabas.admin.listener="+address(2), "log.dirs="+filepath.Join(dir, "data"), "num.partitions=6")
	if err == nil {
		err = p.measure("schema-registry", p.registry+"/subjects", "listeners="+p.registry, "kafkastore.bootstrap.servers="+p.broker)
	}
	if err == nil {
		err = p.measure("rest-proxy", p.proxy+"/topics", "listeners="+p.proxy, "bootstrap.servers="+p.broker, "schema.registry.url="+p.registry)
	}
	if err != nil {
		return p, err
	}
	self, err := os.Executable()
	if err != nil {
		return p, err
	}
	peer := exec.Command(self, "-bare", address(5), p.broker)
	if err := p.StartOther(peer); err != nil {
		return p, err
	}
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(10 * time.Millisecond) {
		if _, err := request(p.bare, "", nil); err == nil || time.Now().After(deadline) {
			return p, err
		}
	}
}

// measure starts a command several times and leaves it running. It is ready when it has printed its
// first line and, if there is a URL, responded to a request that needs Kafka.
func (p *platform) measure(command, url string, settings ...string) error {
	var millis []float64
	for round := range *rounds {
		if round > 0 {
			p.StopLast()
		}
		started := time.Now()
		err := p.Start(command, settings...)
		if err == nil && url != "" {
			_, err = request(url, "", nil)
		}
		if err != nil {
			return err
		}
		millis = append(millis, time.Since(started).Seconds()*1000)
	}
	time.Sleep(settle)
	memory, err := proc.ReadMemory(p.LastPID())
	fmt.Printf("| %s | %.0f (first start %.0f, longest %.0f) | %.1f | %.1f |\n", command, median(millis), millis[0], slices.Max(millis), float64(memory.Anon)/1e6, float64(memory.RSS)/1e6)
	return err
}
