package kit

import (
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
)

// Ports come from below the ephemeral range of Linux (32768 and up) and macOS. A port
// in that range can be taken by any outgoing connection while its server is down.
const firstPort, portCount = 20000, 12000

// reserved holds a UDP socket for each TCP port that was given out, until the process
// ends. Test processes that run at the same time therefore never share a port.
var reserved struct {
	sync.Mutex
	sockets []net.PacketConn
}

// FreePorts returns n free TCP ports of 127.0.0.1. They stay reserved for this process.
func FreePorts(n int) ([]int, error) {
	var ports []int
	start := rand.IntN(portCount)
	for i := 0; i < portCount && len(ports) < n; i++ {
		// Transcripts replace ports by names, so a port must not look like a size or a timeout.
		if port := firstPort + (start+i)%portCount; port%10 != 0 && port%256 != 0 && reserve(port) {
			ports = append(ports, port)
		}
	}
	if len(ports) < n {
		return nil, fmt.Errorf("%d of %d ports are free from %d on", len(ports), n, firstPort)
	}
	return ports, nil
}

func reserve(port int) bool {
	address := fmt.Sprint("127.0.0.1:", port)
	socket, err := net.ListenPacket("udp", address)
	if err != nil {
		return false
	}
	reserved.Lock()
	reserved.sockets = append(reserved.sockets, socket)
	reserved.Unlock()
	listener, err := net.Listen("tcp", address)
	return err == nil && listener.Close() == nil
}
