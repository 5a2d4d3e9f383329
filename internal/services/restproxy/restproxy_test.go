package restproxy_test

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"barnabas/internal/base/testwait"
	"barnabas/internal/services/registry/registrytest"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

// start runs a proxy with a registry and a broker that has the topics t (one partition) and wide (three).
func start(t *testing.T, settings ...string) (url, cluster string) {
	t.Helper()
	addr := testnode.Start(t, kafkatest.Topic("t", 1, "max.message.bytes=1000"), kafkatest.Topic("wide", 3)).Addr()
	registry, _ := registrytest.Start(t, addr)
	r := rigOn(t, addr, append([]string{"schema.registry.url=" + registry}, settings...)...)
	return r.url, r.v3
}

// open sends a request. format is that of version 2's media types, or "-" for plain JSON.
func open(method, url, format string, body io.Reader, headers ...string) (*http.Response, error) {
	request, err := http.NewRequest(method, url, body)
	if err != nil {
		return nil, err
	}
	request.Header.Set("Content-Type", "application/json")
	if mediaType := "application/vnd.kafka." + format + ".v2+json"; format != "-" && method == "GET" {
		request.Header.Set("Accept", mediaType)
	} else if format != "-" {
		request.Header.Set("Content-Type", mediaType)
	}
	for i := 0; i < len(headers); i += 2 {
		request.Header.Set(headers[i], headers[i+1])
	}
	return http.DefaultClient.Do(request)
}

func call(method, url, format, body string) (status int, response string) {
	r, err := open(method, url, format, strings.NewReader(body))
	if err != nil {
		return 0, err.Error()
	}
	defer func() { _ = r.Body.Close() }()
	b, _ := io.ReadAll(r.Body)
	return r.StatusCode, string(b)
}

// TestScripts runs the files in testdata. A line is "METHOD PATH FORMAT [BODY] => STATUS PART...",
// and the response must contain each part; =TEXT is all of it and !TEXT must be absent. $V3 is the
// cluster's path, $C that of instance c in group g, and $BIG a string of 2,000 bytes.
func TestScripts(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob("testdata/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatal("no scripts", err)
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			t.Parallel()
			script, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			url, cluster := start(t)
			names := strings.NewReplacer("$V3", cluster, "$C", "/consumers/g/instances/c", "$BIG", strings.Repeat("x", 2000), "$URL", url)
			for n, line := range strings.Split(string(script), "\n") {
				request, want, isStep := strings.Cut(names.Replace(line), " => ")
				if !isStep {
					continue
				}
				words := strings.Fields(request)
				parts := strings.Fields(want)
				status, response := call(words[0], url+words[1], words[2], strings.Join(words[3:], " "))
				matches := strconv.Itoa(status) == parts[0]
				for _, part := range parts[1:] {
					switch part[0] {
					case '=':
						matches = matches && response == part[1:]
					case '!':
						matches = matches && !strings.Contains(response, part[1:])
					default:
						matches = matches && strings.Contains(response, part)
					}
				}
				if !matches {
					t.Errorf("%s:%d: %s\ngot %d %.600s", file, n+1, line, status, response)
				}
			}
		})
	}
}

func produce(t *testing.T, url, records string) {
	t.Helper()
	if status, response := call("POST", url+"/topics/wide", "string", `{"records":[`+records+`]}`); status != 200 {
		t.Fatalf("got %d %s", status, response)
	}
}

func TestEventsResumeAfterTheLastID(t *testing.T) {
	t.Parallel()
	url, _ := start(t)
	produce(t, url, `{"value":"0","partition":0}`)
	// follow opens a stream, produces, and returns the data of n events with the last id.
	follow := func(lastID, records string, n int) (data, id string) {
		r, err := open("GET", url+"/topics/wide/events?format=json", "-", nil, "Accept", "text/event-stream", "Last-Event-ID", lastID)
		if err != nil || r.StatusCode != 200 {
			t.Fatal(r, err)
		}
		defer func() { _ = r.Body.Close() }()
		produce(t, url, records)
		for lines := bufio.NewScanner(r.Body); n >= 0 && lines.Scan(); {
			if text, isID := strings.CutPrefix(lines.Text(), "id: "); isID {
				id = text
				n = n - 1
			} else {
				data += lines.Text()
			}
		}
		return data, id
	}
	data, id := follow("", `{"value":"{\"a\":\n1}","partition":1}`, 1)
	if !strings.Contains(data, `"value":{"a":1},"partition":1,"offset":0`) || id != "1,1,0" {
		t.Fatalf("got %s with id %s", data, id)
	}
	produce(t, url, `{"value":"not JSON","partition":0}`)
	data, id = follow(id, `{"value":"3","partition":2}`, 2)
	if !strings.Contains(data, `event: failure`) || !strings.Contains(data, `"value":3`) || id != "2,1,1" {
		t.Errorf("got %s with id %s", data, id)
	}
}

func TestAStreamReportsEachRecordWhileItIsOpen(t *testing.T) {
	t.Parallel()
	url, cluster := start(t)
	body, records := io.Pipe()
	defer func() { _ = records.Close() }()
	r, err := open("POST", url+cluster+"/topics/t/records", "-", body)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = r.Body.Close() }()
	reports := bufio.NewReader(r.Body)
	for _, step := range [][2]string{
		{`{"value":{"type":"STRING","data":"}\""}}`, `"offset":0`}, {`{"value":nonsense}`, `"error_code":400`}, {`{}`, `"offset":1`},
	} {
		_, err := fmt.Fprint(records, step[0])
		if report, readErr := reports.ReadString('\n'); err != nil || !strings.Contains(report, step[1]) {
			t.Fatalf("%s: got %s (%v, %v)", step[0], report, err, readErr)
		}
	}
}

func TestUnusedInstancesExpireAndFreeTheirSlots(t *testing.T) {
	t.Parallel()
	url, _ := start(t, "consumer.instances.max=1", "consumer.instance.timeout.ms=50")
	for _, name := range []string{"first", "second"} {
		testwait.Until(t, "a slot for the "+name+" instance", func() bool {
			status, response := call("POST", url+"/consumers/g", "-", `{"name":"`+name+`"}`)
			if status != 200 && status != 429 {
				t.Fatalf("got %d %s", status, response)
			}
			return status == 200
		})
	}
	if status, response := call("GET", url+"/consumers/g/instances/first/subscription", "-", ""); status != 404 {
		t.Errorf("got %d %s", status, response)
	}
}
