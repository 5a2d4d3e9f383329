// Command install downloads the servers and clients that the gate's tests need. .ci/run starts it in the background.
package main

import (
	"fmt"
	"os"

	"barnabas/test/kit"
)

func main() {
	if err := kit.InstallForGate(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
