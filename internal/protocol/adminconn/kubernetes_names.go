package adminconn

import (
	"errors"
	"net"
	"strings"
)

// KubernetesHint returns the next step if err is the failed lookup of a name that Kubernetes gives a pod
// or a Service, and otherwise "". After kubectl port-forward only the bootstrap address works.
func KubernetesHint(err error) string {
	lookup, ok := errors.AsType[*net.DNSError](err)
	if !ok || !strings.Contains(lookup.Name+".", ".svc.") {
		return ""
	}
	return "A .svc name resolves only inside Kubernetes, while its pod or Service exists. kubectl port-forward is not enough, because a client " +
		"connects to each broker. Run the command with kubectl exec, or use a listener for clients outside: barnabas manual operate/kubernetes-outside."
}
