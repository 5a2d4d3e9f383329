package secretkeeper

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"barnabas/internal/httpd"
)

func TestASecretThatCannotBeReadIsNotTakenForAbsent(t *testing.T) {
	w := newWorldWithoutKafka(t)
	w.unreadable = "k-logins"
	_, readErr := w.readUsersSecret(t.Context(), "security.passwordSecret", w.unreadable)
	changeErr := w.replaceSecret(t.Context(), w.unreadable, entries{"admin": []byte("new")})
	if !strings.Contains(fmt.Sprint(readErr), "500") || !strings.Contains(fmt.Sprint(changeErr), "500") || w.writes > 0 {
		t.Errorf("after %d writes: %v, and %v", w.writes, readErr, changeErr)
	}
}

func TestNoPasswordIsGeneratedWhileTheGivenOnesHaveAMistake(t *testing.T) {
	w := newWorldWithoutKafka(t)
	mistake := errors.New("a mistake")
	if _, _, err := w.keepLogins(t.Context(), logins{"admin": ""}, mistake); !errors.Is(err, mistake) || w.entry("logins", "admin") != "" {
		t.Errorf("got %v", err)
	}
}

func TestOnlyTheServicesHaveUsersWithTheirPrefix(t *testing.T) {
	for user, want := range map[string]string{"shop": "secret", loginOf(connect): "secret", loginOf("shop"): ""} {
		w := newWorldWithoutKafka(t)
		w.passwordSecret = "users"
		w.store("users", &secret{Data: entries{user: []byte("secret")}})
		if given, err := w.readGivenLogins(t.Context()); err != nil || given[user] != want || (len(w.notices) == 0) != (want != "") {
			t.Errorf("%s gets %q: %v, %q", user, given[user], err, w.notices)
		}
	}
}

func (w *world) newRound() round {
	r := round{now: time.Now()}
	var err error
	r.issuers, err = w.keepAuthorities(w.t.Context(), source{}, r.now)
	must(w.t, err)
	r.logins, _, err = w.keepLogins(w.t.Context(), logins{}, nil)
	must(w.t, err)
	return r
}

func TestAServiceGetsOnlyTheCredentialsThatItNeeds(t *testing.T) {
	w := newWorldWithoutKafka(t)
	r := w.newRound()
	for service, want := range map[string][]string{
		connect:  {userInfoKey, trustFile, startKey, metricsUsersFile, ownersPrefix + userInfoKey, ownersPrefix + jaasKey, jaasKey, serverFile},
		registry: {trustFile, startKey, metricsUsersFile, jaasKey, serverFile},
		proxy:    {userInfoKey, trustFile, startKey, serverFile},
		console:  {trustFile, serverFile},
	} {
		_, err := w.keepService(t.Context(), service, r)
		must(t, err)
		if got := slices.Sorted(maps.Keys(w.secrets[w.secretOf(service)].Data)); !slices.Equal(got, want) {
			t.Errorf("%s gets %q", service, got)
		}
	}
}

func TestTheAdministratorsFilesAreWrittenOnlyIfTheyDiffer(t *testing.T) {
	w := newWorldWithoutKafka(t)
	r := w.newRound()
	path := filepath.Join(w.dir, "profiles", "admin.properties")
	write := func() (os.FileInfo, string) {
		must(t, w.writeAdminFiles(r))
		info, err := os.Stat(path)
		must(t, err)
		text, err := os.ReadFile(path)
		must(t, err)
		return info, string(text)
	}
	first, text := write()
	if again, _ := write(); !os.SameFile(first, again) || !strings.Contains(text, "schema.registry.url") {
		t.Error("the profile is written again, or lacks the registry")
	}
	r.logins["admin"] = "changed"
	if _, text := write(); !strings.Contains(text, `password="changed"`) {
		t.Error("the profile has the old password")
	}
}

func TestTheKeeperNeedsItsNameNamespaceAndDirectory(t *testing.T) {
	for _, missing := range []string{"", "name", "namespace", "dir"} {
		properties := map[string]string{"name": "k", "namespace": "shop", "dir": "files"}
		delete(properties, missing)
		s := httpd.NewSettings(properties)
		readConfig(s)
		if err := s.Finish(newWorldWithoutKafka(t).log); (err == nil) != (missing == "") {
			t.Errorf("without %q: %v", missing, err)
		}
	}
}

func TestOnlyPodsThatWaitForTheCertificateAreWoken(t *testing.T) {
	w := newWorldWithoutKafka(t)
	w.outside.selector = "nodes"
	nodes, err := w.keepNodes(t.Context(), w.newRound())
	must(t, err)
	w.pods = strings.Join([]string{
		podAt("located", "Pending", "192.0.2.1"),
		podAt("searching", "Pending", ""),
		strings.Replace(podAt("other-container", "Pending", "192.0.2.2"), "locator", "other", 1),
		strings.Replace(podAt("wrong-report", "Pending", "192.0.2.3"), "30001", "true", 1),
	}, ",")
	o, err := w.readOutside(t.Context())
	must(t, err)
	must(t, w.wakeStartingPods(t.Context(), o.starting, nodes[serverFile]))
	o.starting[0].Metadata.Annotations = w.podAnnotations
	must(t, w.wakeStartingPods(t.Context(), o.starting, nodes[serverFile]))
	if !slices.Equal(w.patchedPods, []string{"located"}) || !slices.Equal(o.hosts, []string{"192.0.2.1"}) {
		t.Errorf("the pods %q were woken for the hosts %q", w.patchedPods, o.hosts)
	}
}
