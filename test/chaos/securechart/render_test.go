package securechart

import (
	"bytes"
	"errors"
	"io"
	"os"
	"os/exec"
	"reflect"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"barnabas/internal/security/preset"
	"barnabas/test/kit"
)

// object is what the tests read of a manifest.
type object struct {
	Kind     string
	Metadata struct{ Name string }
	Rules    []struct {
		Resources, Verbs []string
		ResourceNames    []string `yaml:"resourceNames"`
	}
	Spec struct {
		Groups   any
		Ingress  []ingressRule
		Selector struct {
			MatchLabels map[string]string `yaml:"matchLabels"`
		}
		Template struct {
			Metadata struct{ Labels map[string]string }
			Spec     struct {
				Containers []struct {
					Args []string
					Env  []struct {
						Name, Value string
						ValueFrom   struct {
							SecretKeyRef struct{ Key string } `yaml:"secretKeyRef"`
						} `yaml:"valueFrom"`
					}
					VolumeMounts []struct {
						Name      string
						MountPath string `yaml:"mountPath"`
					} `yaml:"volumeMounts"`
				}
				Volumes []struct {
					Name   string
					Secret struct {
						SecretName string `yaml:"secretName"`
						Items      []struct{ Key string }
						Optional   bool
					}
				}
			}
		}
	}
}

// variables returns those of a workload's container. One from a Secret has the value secret:KEY.
func (o object) variables() map[string]string {
	found := map[string]string{}
	for _, v := range o.Spec.Template.Spec.Containers[0].Env {
		found[v.Name] = v.Value
		if key := v.ValueFrom.SecretKeyRef.Key; key != "" {
			found[v.Name] = "secret:" + key
		}
	}
	return found
}

func template(t *testing.T, args ...string) (string, error) {
	helm, err := kit.InstallHelm(*helmVersion)
	must(t, err)
	out, err := exec.Command(helm, append([]string{"template", "kafka", chartDir}, args...)...).CombinedOutput()
	return string(out), err
}

func production() []string {
	return []string{"-f", chartDir + "/values-production.yaml", "--set", "backup.store=s3://b,brokers=1,connect.enabled=true,schemaRegistry.enabled=true,restProxy.enabled=true"}
}

// render returns the objects by KIND/NAME.
func render(t *testing.T, args ...string) map[string]object {
	text, err := template(t, args...)
	if err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	objects := map[string]object{}
	for decoder := yaml.NewDecoder(strings.NewReader(text)); ; {
		var o object
		err := decoder.Decode(&o)
		if errors.Is(err, io.EOF) {
			return objects
		}
		must(t, err)
		objects[o.Kind+"/"+o.Metadata.Name] = o
	}
}

func TestTheRenderingIsRepeatableAndHasNoSecret(t *testing.T) {
	first, firstErr := template(t, production()...)
	second, secondErr := template(t, production()...)
	must(t, errors.Join(firstErr, secondErr))
	if first != second || strings.Contains(first, "kind: Secret") || strings.Contains(first, "password=") {
		t.Errorf("the renderings differ, or have a secret:\n%s", first)
	}
}

func TestNodesHaveTheSettingsOfBarnabasSecure(t *testing.T) {
	variables := map[string]string{}
	for _, v := range render(t, "--set", "security.enabled=true")["StatefulSet/"+name].Spec.Template.Spec.Containers[0].Env {
		variables[strings.TrimPrefix(v.Name, "KAFKA_")] = v.Value
	}
	const dir = "/etc/barnabas/credentials/"
	for key, want := range preset.NodeSettings(dir+"node.pem", dir+"nodes-ca.crt", dir+"admin-listener.properties") {
		if got := variables[strings.ToUpper(strings.ReplaceAll(key, ".", "_"))]; got != want {
			t.Errorf("%s is %q, want %q", key, got, want)
		}
	}
}

func TestEachPodHasItsOwnSecretAndTheKeeperNoOthers(t *testing.T) {
	objects := render(t, append(production(), "--set", "security.passwordSecret=users,standby.enabled=true,standby.store=s3://source,standby.allowServices=true")...)
	var writable []string
	for _, rule := range objects["Role/"+name+"-secrets"].Rules {
		if slices.Contains(rule.Resources, "secrets") && len(rule.ResourceNames) == 0 {
			t.Errorf("the keeper may %s all Secrets", rule.Verbs)
		}
		if slices.Contains(rule.Verbs, "create") {
			writable = append(writable, rule.ResourceNames...)
		}
	}
	if slices.Contains(writable, "users") {
		t.Error("the keeper may change the user's Secret")
	}
	for key, o := range objects {
		if len(o.Spec.Template.Spec.Containers) == 0 || o.Metadata.Name == name+"-secrets" {
			continue
		}
		component := o.Spec.Selector.MatchLabels["app.kubernetes.io/component"]
		if secret := o.Spec.Template.Spec.Volumes[0].Secret.SecretName; secret != name+"-"+component+"-credentials" || !slices.Contains(writable, secret) {
			t.Errorf("%s mounts %q, and the keeper writes %q", key, secret, writable)
		}
		// The updater must be replaced, to say why the others are not.
		if o.Spec.Selector.MatchLabels["barnabas/security"] == "" && component != "updater" {
			t.Errorf("Kubernetes would let %s lose its security in place", key)
		}
	}
}

func TestTheRightsFollowRenamedTopics(t *testing.T) {
	args := render(t, "--set", `security.enabled=true,connect.enabled=true,connect.config.group\.id=etl`,
		"--set-json", `connect.env=[{"name":"CONNECT_OFFSET_STORAGE_TOPIC","value":"positions"}]`)["Deployment/"+name+"-secrets"].Spec.Template.Spec.Containers[0].Args
	for _, want := range []string{"--override=connect.group=etl", "--override=connect.offsets.topic=positions", "--override=connect.topics=_connect-configs,positions,_connect-status"} {
		if !slices.Contains(args, want) {
			t.Errorf("want %s in %q", want, args)
		}
	}
}

func TestValuesThatUndoSecurityAreRefused(t *testing.T) {
	for values, want := range map[string]string{
		"security.certificateSecret=tls":                                                                                                      "has no effect without security.enabled",
		"security.enabled=true,security.connectorSecrets.shop=" + name + "-logins":                                                            "Name a Secret of that user",
		"security.enabled=true,external.schemaRegistry.enabled=true":                                                                          "needs external.enabled",
		`external.enabled=true,config.listener\.security\.protocol\.map=EXTERNAL:SASL_SSL,connect.enabled=true,external.connect.enabled=true`: "change everything without a login",
		"networkPolicy.enabled=false,networkPolicy.allowFrom[0].ipBlock.cidr=192.0.2.0/24":                                                    "allowFrom has no effect",
		"security.enable=true":                                              "enable",
		`security.enabled=true,config.super\.users=User:ops`:                "needs User:CN=barnabas-node",
		"security.enabled=true,config.listeners=PLAINTEXT://:9092":          "replaces listeners",
		"security.enabled=true,security.passwordSecret=" + name + "-logins": "Give yours another name",
	} {
		if out, err := template(t, "--set", values); err == nil || !strings.Contains(out, want) {
			t.Errorf("%s: %v, want %q in:\n%.500s", values, err, want, out)
		}
	}
}

// helm upgrade --reuse-values gives the chart none of its new defaults.
func TestAbsentValuesAddNothing(t *testing.T) {
	for _, args := range [][]string{nil, {"--set", "security=null,prometheusRule=null,serviceMonitor.connect=null,serviceMonitor.labels=null"}} {
		text, err := template(t, append(args, "--set", "serviceMonitor.enabled=true,connect.enabled=true")...)
		must(t, err)
		for _, added := range []string{"secrets", "credentials", "barnabas/security", "PrometheusRule", "https"} {
			if strings.Contains(text, added) {
				t.Errorf("%q renders %s", args, added)
			}
		}
	}
}

func TestTheRuleHasTheShippedAlerts(t *testing.T) {
	shipped, shippedErr := os.ReadFile(root + "/contrib/prometheus/alerts.yml")
	copied, copiedErr := os.ReadFile(chartDir + "/alerts.yml")
	must(t, errors.Join(shippedErr, copiedErr))
	if !bytes.Equal(shipped, copied) {
		t.Fatal("a chart reads only its own files, so run: cp contrib/prometheus/alerts.yml contrib/helm/barnabas/")
	}
	var want struct{ Groups any }
	must(t, yaml.Unmarshal(shipped, &want))
	if got := render(t, production()...)["PrometheusRule/"+name].Spec.Groups; !reflect.DeepEqual(got, want.Groups) {
		t.Errorf("the rule has %v", got)
	}
}
