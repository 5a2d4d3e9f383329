package main

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"barnabas/internal/base/testwait"
)

// matrixRow is a line of a file in testdata/rights, whose README has the format.
type matrixRow struct {
	// route is "METHOD PATTERN" as in the service's OpenAPI document.
	route, query, body string
	// want has the status of each of matrixCallers.
	want []string
	// awaited is true if a request may have to be repeated. A stranger's change never is.
	awaited bool
}

// matrixCallers are in the order of their requests, so the owner's result shows that no earlier one has done harm.
func matrixCallers() []string { return []string{"nobody", "deleted", "pay", "shop", "admin"} }

func isStranger(caller string) bool { return caller != "shop" && caller != "admin" }

func readMatrix(t *testing.T, service string) (rows []matrixRow) {
	t.Helper()
	text, err := os.ReadFile("testdata/rights/" + service + ".txt")
	must(t, err)
	format := regexp.MustCompile(`^(~?)(\S+) +(\S+) +(\S+) +(\S+) +([A-Z]+) (/[^? ]*)(\?\S*)? *(.*)$`)
	for line := range strings.Lines(string(text)) {
		line = strings.TrimSpace(line)
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		m := format.FindStringSubmatch(line)
		if m == nil {
			t.Fatalf("%s: a malformed row: %s", service, line)
		}
		want := []string{m[2], m[2], m[3], m[4], m[5]}
		rows = append(rows, matrixRow{route: m[6] + " " + m[7], query: m[8], body: m[9], want: want, awaited: m[1] != ""})
	}
	return rows
}

// TestEveryRouteKeepsTeamsApart sends each route of the four HTTP services of a secured development cluster
// for the owner of what it names, another team, an administrator, a deleted user and no login.
func TestEveryRouteKeepsTeamsApart(t *testing.T) {
	t.Parallel()
	teams := startTeams(t)
	for i, service := range teamServices() {
		teams.names = namesOfShop(fmt.Sprint("a", i))
		teams.othersNames = namesOfShop(fmt.Sprint("b", i))
		rows := readMatrix(t, service)
		for _, route := range routesOf(t, teams, service) {
			if !slices.ContainsFunc(rows, func(row matrixRow) bool { return row.route == route }) {
				t.Errorf("testdata/rights/%s.txt has no row for %s", service, route)
			}
		}
		for _, row := range rows {
			for column, caller := range matrixCallers() {
				try := func() error { return teams.check(service, row, caller, row.want[column]) }
				if row.awaited && (!isStranger(caller) || strings.HasPrefix(row.route, "GET ")) {
					testwait.NoError(t, row.route, try)
				} else if err := try(); err != nil {
					t.Error(err)
				}
			}
		}
	}
}

// routesOf returns the routes of a service, with those that every service has.
func routesOf(t *testing.T, teams *teams, service string) []string {
	t.Helper()
	status, body := teams.send(service, "admin", "GET /openapi.json", "")
	var document struct{ Paths map[string]map[string]any }
	if err := json.Unmarshal([]byte(body), &document); err != nil || len(document.Paths) == 0 {
		t.Fatalf("%s: /openapi.json: %d %s", service, status, body)
	}
	routes := []string{"GET /livez", "GET /readyz", "GET /metrics", "GET /openapi.json"}
	for _, path := range slices.Sorted(maps.Keys(document.Paths)) {
		for method := range document.Paths[path] {
			routes = append(routes, strings.ToUpper(method)+" "+path)
		}
	}
	return routes
}

// check sends a row for one caller. Whatever the status, a stranger's response must have no name of the owner's
// but those of its own request.
func (ts *teams) check(service string, row matrixRow, caller, want string) error {
	names := ts.namesFor(caller)
	request := fill(row.route+row.query, names)
	body := fill(row.body, names)
	status, response := ts.send(service, caller, request, body)
	if isStranger(caller) {
		for _, name := range regexp.MustCompile(`shop[\w.-]*\w`).FindAllString(response, -1) {
			if !strings.Contains(request+body, strings.TrimSuffix(name, "-0")) { // a partition or a task
				ts.t.Errorf("%s: %s as %s reveals %s: %.300s", service, request, caller, name, response)
			}
		}
	} else {
		learn(names, response)
	}
	got := fmt.Sprint(status)
	if status/100 == 2 {
		got = "ok"
	}
	if got != want {
		return fmt.Errorf("%s: %s as %s: %d %.300s; want %s", service, request, caller, status, response, want)
	}
	return nil
}

// fill replaces each {name} in a row.
func fill(text string, names map[string]string) string {
	for name, value := range names {
		text = strings.ReplaceAll(text, "{"+name+"}", value)
	}
	return text
}

// learn keeps the identifiers that the services choose, for later rows.
func learn(names map[string]string, response string) {
	for _, name := range []string{"guid", "cluster_id", "consumer_id"} {
		if m := regexp.MustCompile(`"` + name + `":"([^"]+)"`).FindStringSubmatch(response); m != nil {
			names[name] = m[1]
		}
	}
}
