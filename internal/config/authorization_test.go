package config

import (
	"reflect"
	"strings"
	"testing"
)

func TestAuthorizationSettings(t *testing.T) {
	with := func(lines string) Options {
		return Options{File: writeFile(t, "server.properties", shipped+"authorizer.class.name="+StandardAuthorizer+"\n"+lines)}
	}
	b, _, err := Load(with("super.users=User:CN=a,O=b; User:c ;\n"))
	if err != nil {
		t.Fatal(err)
	}
	want := Authorization{Enabled: true, SuperUsers: []string{"User:CN=a,O=b", "User:c"}, EarlyStartListeners: []string{"CONTROLLER"}}
	if !reflect.DeepEqual(b.Authorization, want) {
		t.Errorf("got %+v", b.Authorization)
	}
	for setting, want := range map[string]string{"super.users=User:a;admin": "but got admin", "early.start.listeners=foo": "contains listener FOO"} {
		if got := loadError(t, with(setting+"\n")); !strings.Contains(got, want) {
			t.Errorf("%s: %s", setting, got)
		}
	}
}
