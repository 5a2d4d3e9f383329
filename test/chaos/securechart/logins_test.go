package securechart

import (
	"slices"
	"strings"
	"testing"
)

const (
	allServices = "security.enabled=true,connect.enabled=true,schemaRegistry.enabled=true,restProxy.enabled=true,backup.enabled=true,backup.store=s3://b"
	ownFile     = "/secret/users"
)

func deployment(objects map[string]object, component string) object {
	return objects["Deployment/"+name+"-"+component]
}

// keeperSetting returns the value of one of the keeper's arguments.
func keeperSetting(objects map[string]object, key string) string {
	for _, arg := range deployment(objects, "secrets").Spec.Template.Spec.Containers[0].Args {
		if value, found := strings.CutPrefix(arg, "--override="+key+"="); found {
			return value
		}
	}
	return ""
}

// mountsUsers reports whether a workload has the chart's file of users, in which the administrator is.
func (o object) mountsUsers() bool {
	return slices.Contains(o.Spec.Template.Spec.Volumes[0].Secret.Items, struct{ Key string }{"users.properties"})
}

func expectVariables(t *testing.T, o object, want map[string]string) {
	t.Helper()
	for variable, value := range want {
		if got := o.variables()[variable]; got != value {
			t.Errorf("%s: %s is %q, want %q", o.Metadata.Name, variable, got, value)
		}
	}
}

func TestServicesUseKafkasLogins(t *testing.T) {
	objects := render(t, "--set", allServices+",security.connectorSecrets.shop=shop-connectors")
	const metricsUsers = "/etc/barnabas/credentials/metrics-users.properties"
	for component, want := range map[string]map[string]string{
		"schema-registry": {"SCHEMA_REGISTRY_AUTHENTICATION_METHOD": "KAFKA", "SCHEMA_REGISTRY_AUTHENTICATION_USERS_FILE": metricsUsers, "POD_MAY_START": "secret:may-start"},
		"rest-proxy":      {"KAFKA_REST_AUTHENTICATION_METHOD": "KAFKA", "KAFKA_REST_BASIC_AUTH_USER_INFO": "", "POD_MAY_START": "secret:may-start"},
		"backup":          {"BARNABAS_BACKUP_AUTHENTICATION_METHOD": "KAFKA", "BARNABAS_BACKUP_AUTHENTICATION_USERS_FILE": metricsUsers},
		"connect": {
			"CONNECT_AUTHENTICATION_METHOD": "KAFKA", "CONNECT_AUTHENTICATION_USERS_FILE": metricsUsers, "CONNECT_REST_EXTENSION_CLASSES": "",
			"CONNECT_CONSUMER_SASL_JAAS_CONFIG": "secret:sasl.jaas.config", "CONNECT_BARNABAS_OWNERS_SASL_JAAS_CONFIG": "secret:owners.sasl.jaas.config",
			"CONNECT_SCHEMA_REGISTRY_URL": "https://" + serviceHost("-schema-registry") + ":8081", "CONNECT_BARNABAS_OWNERS_DIRECTORY": "/etc/barnabas/owners",
			"REGISTRY_USER_INFO": "secret:owners.basic.auth.user.info", "POD_MAY_START": "secret:may-start",
		},
	} {
		o := deployment(objects, component)
		expectVariables(t, o, want)
		if o.mountsUsers() {
			t.Errorf("%s has the administrator's password", component)
		}
	}
	pod := deployment(objects, "connect").Spec.Template.Spec
	secret := pod.Volumes[1].Secret
	mount := pod.Containers[0].VolumeMounts[1]
	if secret.SecretName != "shop-connectors" || !secret.Optional || len(secret.Items) > 0 || mount.Name != pod.Volumes[1].Name || mount.MountPath != "/etc/barnabas/owners/shop" {
		t.Errorf("the team's Secret is %+v at %+v", secret, mount)
	}
}

// The keeper takes a pod without the label for an outdated one, and would wait for it for ever.
func TestValuesThatChooseTheLoginsKeepThem(t *testing.T) {
	const proxyLogin = "secret:basic.auth.user.info"
	for _, c := range []struct {
		values, kafkaLogins, component string
		want                           map[string]string
	}{
		{`schemaRegistry.config.authentication\.skip\.paths=/metrics`, "schema-registry,connect,backup,rest-proxy", "schema-registry", map[string]string{"SCHEMA_REGISTRY_AUTHENTICATION_METHOD": "KAFKA"}},
		{`schemaRegistry.config.authentication\.users\.file=` + ownFile, "connect,backup", "schema-registry", map[string]string{"SCHEMA_REGISTRY_AUTHENTICATION_METHOD": "BASIC"}},
		{`schemaRegistry.config.authentication\.method=BASIC`, "connect,backup", "rest-proxy", map[string]string{"KAFKA_REST_BASIC_AUTH_USER_INFO": proxyLogin}},
		{`schemaRegistry.env[0].name=SCHEMA_REGISTRY_KAFKASTORE_SASL_JAAS_CONFIG`, "connect,backup", "connect", map[string]string{"REGISTRY_USER_INFO": proxyLogin, "CONNECT_SCHEMA_REGISTRY_URL": ""}},
		{`connect.config.authentication\.users\.file=` + ownFile, "schema-registry,backup,rest-proxy", "connect", map[string]string{"CONNECT_AUTHENTICATION_METHOD": ""}},
		{`connect.config.authentication\.users\.file=/f,connect.config.authentication\.method=KAFKA`, "schema-registry,connect,backup,rest-proxy", "connect", map[string]string{"CONNECT_REST_EXTENSION_CLASSES": ""}},
		{`restProxy.config.authentication\.method=BASIC`, "schema-registry,connect,backup", "rest-proxy", map[string]string{"KAFKA_REST_BASIC_AUTH_USER_INFO": proxyLogin}},
		{`restProxy.config.schema\.registry\.url=https://other.test`, "schema-registry,connect,backup", "rest-proxy", map[string]string{"KAFKA_REST_BASIC_AUTH_USER_INFO": proxyLogin}},
	} {
		objects := render(t, "--set", allServices+","+c.values)
		expectVariables(t, deployment(objects, c.component), c.want)
		if got := keeperSetting(objects, "kafka.logins"); got != c.kafkaLogins {
			t.Errorf("%s: %s use Kafka's logins, want %s", c.values, got, c.kafkaLogins)
		}
		for _, component := range []string{"schema-registry", "connect", "backup", "rest-proxy"} {
			o := deployment(objects, component)
			isLabelled := o.Spec.Template.Metadata.Labels["barnabas/logins"] != ""
			if isLabelled != strings.Contains(c.kafkaLogins, component) || (component != "rest-proxy" && isLabelled == o.mountsUsers()) {
				t.Errorf("%s: %s has the label: %t, and the file of users: %t", c.values, component, isLabelled, o.mountsUsers())
			}
		}
	}
}

func TestTheKeeperKnowsWhetherResourcesWithoutACLsAreOpen(t *testing.T) {
	for values, want := range map[string]string{"": "false", `,config.allow\.everyone\.if\.no\.acl\.found=true`: "true"} {
		if got := keeperSetting(render(t, "--set", allServices+values), "allow.everyone.if.no.acl.found"); got != want {
			t.Errorf("%q: %s, want %s", values, got, want)
		}
	}
}

func TestAServiceHasAnOutsideAddressOnlyOnRequest(t *testing.T) {
	const values = allServices + ",external.enabled=true"
	for flags, want := range map[string]bool{"": false, ",external.schemaRegistry.enabled=true,external.schemaRegistry.host=registry.test": true} {
		objects := render(t, "--set", values+flags)
		_, hasService := objects["Service/"+name+"-external-registry"]
		_, hasPolicy := objects["NetworkPolicy/"+name+"-schema-registry"]
		isKnown := keeperSetting(objects, "outside.services") == "schema-registry" && keeperSetting(objects, "outside.schema-registry.host") == "registry.test"
		if hasService != want || hasPolicy == want || isKnown != want {
			t.Errorf("%q: a Service: %t, a policy: %t, known to the keeper: %t", flags, hasService, hasPolicy, isKnown)
		}
	}
}
