package kubeapi

import (
	"encoding/json"
	"net"
	"strconv"
)

// locatorContainer is the name of the chart's init container that finds a pod's Location.
const locatorContainer = "locator"

// Location is where a pod runs, and how clients outside Kubernetes reach it.
type Location struct {
	Rack string `json:"rack,omitempty"`
	// MovedFrom is the rack of the previous start, if that was another.
	MovedFrom     string `json:"movedFrom,omitempty"`
	Host          string `json:"host,omitempty"`
	Port          int    `json:"port,omitempty"`
	BootstrapHost string `json:"bootstrapHost,omitempty"`
	// Services has, by name, the load balancer's host or the node port that each Service gave.
	Services map[string]string `json:"services,omitempty"`
}

// Address returns the outside address, or "".
func (l Location) Address() string {
	if l.Host == "" {
		return ""
	}
	return net.JoinHostPort(l.Host, strconv.Itoa(l.Port))
}

// InitContainers is the status of a pod's init containers.
type InitContainers []struct {
	Name  string
	State struct{ Terminated struct{ Message string } }
}

// Location returns what the pod's locator has reported as its termination message, or the zero value.
func (c InitContainers) Location() Location {
	for _, status := range c {
		var reported Location
		// The message of a locator that has failed is its log.
		if status.Name == locatorContainer && json.Unmarshal([]byte(status.State.Terminated.Message), &reported) == nil {
			return reported
		}
	}
	return Location{}
}
