// Command customworker is a Kafka Connect worker with the built-in plugins and a connector of its own,
// com.example.CounterSourceConnector, which writes the numbers from 1 to a limit.
//
//	go run ./examples/customworker connect-standalone worker.properties counter.properties
package main

import (
	"barnabas/connect"
	"barnabas/connect/builtin"
	"barnabas/connect/worker"
)

func main() {
	worker.Main(append(builtin.All(), connect.Plugin{
		Name:    "com.example.CounterSourceConnector",
		Version: "1.0",
		New:     func() connect.Configurable { return new(counter) },
	})...)
}
