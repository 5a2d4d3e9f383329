package chart

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

const chartDir, namespace = "../../../contrib/helm/barnabas", "shop"

// object is what the test reads of a Service, a StatefulSet or a Deployment.
type object struct {
	Kind     string
	Metadata struct{ Name string }
	Spec     struct {
		ClusterIP   string `yaml:"clusterIP"`
		ServiceName string `yaml:"serviceName"`
		Selector    map[string]any
		Replicas    int
		Ordinals    struct{ Start int }
		Template    struct {
			Metadata struct{ Labels map[string]string }
			Spec     struct {
				SecurityContext struct {
					RunAsUser uint32 `yaml:"runAsUser"`
				} `yaml:"securityContext"`
				Containers []container
			}
		}
	}
}

type container struct {
	Command, Args []string
	Env           []struct {
		Name, Value string
		ValueFrom   struct {
			FieldRef struct {
				FieldPath string `yaml:"fieldPath"`
			} `yaml:"fieldRef"`
		} `yaml:"valueFrom"`
	}
	Ports []struct {
		Name          string
		ContainerPort int `yaml:"containerPort"`
	}
	VolumeMounts []struct {
		MountPath string `yaml:"mountPath"`
	} `yaml:"volumeMounts"`
	ReadinessProbe struct {
		HTTPGet struct{ Path, Port string } `yaml:"httpGet"`
	} `yaml:"readinessProbe"`
}

// pod is a process as the kubelet would start it.
type pod struct {
	name      string
	argv, env []string
	user      uint32
	volumes   []string
	hostNames []string
	probe     string // port and path, or empty
}

func helm(args ...string) ([]byte, error) {
	return exec.Command(os.Getenv(helmVariable), args...).CombinedOutput()
}

func render(t *testing.T, values ...string) (pods []pod) {
	t.Helper()
	text, err := helm(append([]string{"template", "kafka", chartDir, "--namespace", namespace}, values...)...)
	if err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	var objects []object
	for decoder := yaml.NewDecoder(bytes.NewReader(text)); ; {
		var o object
		if err := decoder.Decode(&o); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			t.Fatal(err)
		}
		objects = append(objects, o)
	}
	for _, o := range objects {
		for i := range o.Spec.Replicas {
			p := o.pod(t, o.Spec.Ordinals.Start+i)
			for _, service := range objects {
				domain := fmt.Sprintf("%s.%s.svc.cluster.local", service.Metadata.Name, namespace)
				switch {
				case service.Kind != "Service" || !service.selects(o):
				case service.Spec.ClusterIP != "None":
					p.hostNames = append(p.hostNames, domain)
				case service.Metadata.Name == o.Spec.ServiceName:
					p.hostNames = append(p.hostNames, p.name+"."+domain)
				}
			}
			pods = append(pods, p)
		}
	}
	return pods
}

func (o object) selects(workload object) bool {
	for label, value := range o.Spec.Selector {
		if workload.Spec.Template.Metadata.Labels[label] != value {
			return false
		}
	}
	return true
}

var reference = regexp.MustCompile(`\$\(\w+\)`)

func (o object) pod(t *testing.T, ordinal int) pod {
	c := o.Spec.Template.Spec.Containers[0]
	p := pod{name: fmt.Sprint(o.Metadata.Name, "-", ordinal), user: o.Spec.Template.Spec.SecurityContext.RunAsUser}
	fields := map[string]string{"metadata.name": p.name, "metadata.labels['apps.kubernetes.io/pod-index']": fmt.Sprint(ordinal)}
	variables := map[string]string{}
	expand := func(text string) string {
		return reference.ReplaceAllStringFunc(text, func(r string) string {
			value, ok := variables[strings.Trim(r, "$()")]
			if !ok {
				t.Fatalf("%s is not defined before %q", r, text)
			}
			return value
		})
	}
	for _, e := range c.Env {
		variables[e.Name] = expand(e.Value) + fields[e.ValueFrom.FieldRef.FieldPath]
		p.env = append(p.env, e.Name+"="+variables[e.Name])
	}
	for _, arg := range append(c.Command, c.Args...) {
		p.argv = append(p.argv, expand(arg))
	}
	for _, mount := range c.VolumeMounts {
		p.volumes = append(p.volumes, mount.MountPath)
	}
	for _, port := range c.Ports {
		if get := c.ReadinessProbe.HTTPGet; get.Port == port.Name {
			p.probe = fmt.Sprint(":", port.ContainerPort, get.Path)
		}
	}
	return p
}

func TestLint(t *testing.T) {
	if out, err := helm("lint", "--strict", chartDir, "--set", "brokers=2,serviceMonitor.enabled=true"); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
	for _, wrong := range []string{"replicas=2", "replicaCount=3", "clusterId=short"} {
		if _, err := helm("template", chartDir, "--set", wrong); err == nil {
			t.Errorf("%s was accepted", wrong)
		}
	}
}
