package securechart

import (
	"slices"
	"testing"
)

// ingressRule is a rule of a NetworkPolicy.
type ingressRule struct {
	From []struct {
		PodSelector *struct {
			MatchLabels map[string]string `yaml:"matchLabels"`
		} `yaml:"podSelector"`
	}
	Ports []portRange
}

type portRange struct {
	Port    int
	EndPort int `yaml:"endPort"`
}

// openPorts returns what a policy opens to everybody.
func openPorts(policy object) (ranges []portRange) {
	for _, rule := range policy.Spec.Ingress {
		if len(rule.From) == 0 {
			ranges = append(ranges, rule.Ports...)
		}
	}
	return ranges
}

func TestOnlyTheReleaseReachesTheControllers(t *testing.T) {
	const ownListener = `env=[{"name":"KAFKA_LISTENERS","value":"$(KAFKA_LISTENERS),SSL://:9200"}]`
	for values, closed := range map[string][]int{
		"external.enabled=true,external.allowPlaintext=true,networkPolicy=null": {9093},
		"external.enabled=true,security.enabled=true":                           {9093, 9096},
	} {
		objects := render(t, "--set", values, "--set-json", ownListener)
		policy := objects["NetworkPolicy/"+name+"-nodes"]
		open := openPorts(policy)
		for port := 1; port <= 65535; port++ {
			isOpen := slices.ContainsFunc(open, func(r portRange) bool { return r.Port <= port && port <= max(r.Port, r.EndPort) })
			if isOpen == slices.Contains(closed, port) {
				t.Fatalf("%s: the port %d is open: %t", values, port, isOpen)
			}
		}
		for _, port := range []int{9092, 9094, 9095, 9200} {
			if !slices.Contains(open, portRange{Port: port}) {
				t.Errorf("%s: a network plugin without ranges closes the port %d", values, port)
			}
		}
		own := policy.Spec.Ingress[0]
		if len(own.Ports) > 0 || own.From[0].PodSelector.MatchLabels["app.kubernetes.io/instance"] != "kafka" {
			t.Errorf("%s: the rule for the release is %+v", values, own)
		}
		if objects["StatefulSet/"+name].variables()["BARNABAS_ADMIN_REMOTE_DEBUG_ENABLE"] != "false" {
			t.Errorf("%s: every pod may change the log level", values)
		}
	}
}

func TestTheNodesPolicyCanBeNarrowedOrLeftOut(t *testing.T) {
	const key = "NetworkPolicy/" + name + "-nodes"
	narrowed := render(t, "--set", "networkPolicy.allowFrom[0].podSelector.matchLabels.app=shop")[key]
	if len(narrowed.Spec.Ingress) != 2 || len(openPorts(narrowed)) > 0 {
		t.Errorf("the policy is %+v", narrowed.Spec.Ingress)
	}
	if _, found := render(t, "--set", "networkPolicy.enabled=false")[key]; found {
		t.Error("the policy is rendered although it is off")
	}
}
