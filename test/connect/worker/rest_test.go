package worker

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

var rewrite = flag.Bool("rewrite", false, "record the responses of Apache's worker again")

const recordingFile = "testdata/apache.txt"

// exchange is a request and its response in normal form.
type exchange struct{ request, response string }

func TestRecordingIsApaches(t *testing.T) {
	w, err := kit.StartWorker(t, apache(t), t.TempDir(), kit.WorkerOptions{Bootstrap: startBroker(t, barnabas)})
	check(t, err)
	got := play(t, w)
	if *rewrite {
		var text strings.Builder
		for _, e := range got {
			fmt.Fprintf(&text, "%s\n\t%s\n", e.request, e.response)
		}
		check(t, os.WriteFile(recordingFile, []byte(text.String()), 0o644))
	}
	compare(t, got, nil)
	useCommand(t, w)
}

// useCommand checks that barnabas connect works with a worker.
func useCommand(t *testing.T, w *kit.Worker) {
	file := filepath.Join(t.TempDir(), "sink.properties")
	check(t, os.WriteFile(file, []byte("name=sink\nconnector.class=FileStreamSink\ntopics=lines\nfile="+file+".out"), 0o644))
	for _, step := range [][2]string{{"apply " + file, "was created"}, {"list", "1 RUNNING"}, {"describe sink", "topics=lines"},
		{"offsets sink", "kafka_offset"}, {"plugins FileStreamSink", "topics.regex"}, {"delete sink --yes", "Deleted"}} {
		testwait.NoError(t, "the output of a command", func() error {
			out, err := barnabas.Tool(append([]string{"connect", "--url", w.URL}, strings.Fields(step[0])...)...)
			check(t, err)
			if out.Exit != 0 {
				t.Fatalf("%s: %+v", step[0], out)
			}
			if strings.Contains(out.Stdout, step[1]) {
				return nil
			}
			return fmt.Errorf("%s: %+v", step[0], out)
		})
	}
}

func TestResponsesEqualApaches(t *testing.T) {
	known := map[string]string{}
	for _, e := range readExchanges(t, "testdata/known_differences.txt") {
		known[e.request] = e.response
	}
	// This is Apache's default. Transaction markers would move the offsets of the sinks.
	properties := []string{"exactly.once.source.support=disabled"}
	t.Run("leader", func(t *testing.T) {
		t.Parallel()
		w, err := kit.StartWorker(t, barnabas, t.TempDir(), kit.WorkerOptions{Bootstrap: startBroker(t, barnabas), Properties: properties})
		check(t, err)
		compare(t, play(t, w), known)
	})
	t.Run("on Apache's broker", func(t *testing.T) {
		w, err := kit.StartWorker(t, barnabas, t.TempDir(), kit.WorkerOptions{Bootstrap: startBroker(t, apache(t)), Properties: properties})
		check(t, err)
		compare(t, play(t, w), known)
	})
	t.Run("follower", func(t *testing.T) {
		t.Parallel()
		options := kit.WorkerOptions{Bootstrap: startBroker(t, barnabas), Properties: properties}
		leader, err := kit.StartWorker(t, barnabas, t.TempDir(), options)
		check(t, err)
		follower, err := kit.StartWorker(t, barnabas, t.TempDir(), options)
		check(t, err)
		compare(t, play(t, follower, leader), known)
	})
}

func readExchanges(t *testing.T, file string) (all []exchange) {
	text, err := os.ReadFile(file)
	check(t, err)
	for line := range strings.Lines(string(text)) {
		switch trimmed := strings.TrimSpace(line); {
		case trimmed == "" || trimmed[0] == '#':
		case line[0] == '\t':
			all[len(all)-1].response = strings.TrimSpace(all[len(all)-1].response + "\n" + trimmed)
		default:
			all = append(all, exchange{request: trimmed})
		}
	}
	return all
}

// compare expects the recorded responses, after the replacements "OLD => NEW" that known has by request.
func compare(t *testing.T, got []exchange, known map[string]string) {
	recorded := readExchanges(t, recordingFile)
	if !slices.EqualFunc(got, recorded, func(a, b exchange) bool { return a.request == b.request }) {
		t.Fatal("the recording is of other requests; run TestRecordingIsApaches with -rewrite")
	}
	differs := map[string]bool{}
	for i, e := range got {
		want := recorded[i].response
		for replacement := range strings.Lines(known[e.request]) {
			apaches, ours, _ := strings.Cut(replacement, " =>")
			want = strings.ReplaceAll(want, apaches, strings.TrimSpace(ours))
		}
		differs[e.request] = differs[e.request] || want != recorded[i].response
		if e.response != want {
			t.Errorf("%s\n got %s\nwant %s", e.request, e.response, want)
		}
	}
	for request := range known {
		if !differs[request] {
			t.Errorf("the known difference of %s is none", request)
		}
	}
}

// play sends the requests of the script to the first worker of a group.
func play(t *testing.T, workers ...*kit.Worker) (all []exchange) {
	w := workers[0]
	dir := t.TempDir()
	check(t, os.WriteFile(filepath.Join(dir, "in.txt"), []byte("one\ntwo\nthree\n"), 0o644))
	names := []string{dir, "DIR"}
	for _, one := range workers {
		names = append(names, one.ID(), "WORKER")
	}
	for _, step := range readExchanges(t, "testdata/requests.txt") {
		request, exact := strings.CutPrefix(step.request, "= ")
		words := append(strings.SplitN(strings.ReplaceAll(request, "DIR", dir), " ", 3), "")
		switch words[0] {
		case "wait":
			state, count, _ := strings.Cut(words[2], " ")
			tasks, err := strconv.Atoi(count)
			check(t, errors.Join(err, w.WaitState(words[1], state, tasks)))
		case "until":
			testwait.NoError(t, "a response", func() error {
				_, body, err := w.Call("GET "+words[1], "")
				if strings.Contains(body, words[2]) {
					return nil
				}
				return fmt.Errorf("%s: %s (%v)", request, body, err)
			})
		default:
			response := send(t, words[0], w.URL+words[1], words[2], exact)
			all = append(all, exchange{request: request, response: strings.NewReplacer(names...).Replace(response)})
		}
	}
	return all
}

// send returns the status, the Location and the body of a response in normal form. It repeats a
// request that meets a rebalance.
func send(t *testing.T, method, url, body string, exact bool) (normal string) {
	testwait.NoError(t, "the end of a rebalance", func() error {
		request, err := http.NewRequest(method, url, strings.NewReader(body))
		check(t, err)
		request.Header.Set("Content-Type", "application/json")
		response, err := (&http.Client{Timeout: testwait.Limit}).Do(request)
		check(t, err)
		text, err := io.ReadAll(response.Body)
		check(t, errors.Join(err, response.Body.Close()))
		if response.StatusCode == http.StatusConflict && !strings.Contains(string(text), "already exists") {
			return fmt.Errorf("%s: %s", url, text)
		}
		if len(text) > 0 {
			var value any
			decoder := json.NewDecoder(strings.NewReader(string(text)))
			decoder.UseNumber()
			check(t, decoder.Decode(&value))
			text, err = json.Marshal(normalize(value, exact))
			check(t, err)
		}
		normal = strings.Join(strings.Fields(fmt.Sprint(response.StatusCode, " ", response.Header.Get("Location"), " ", string(text))), " ")
		return nil
	})
	return normal
}

// normalize removes what is each implementation's own: versions, prose, stack traces, times and the
// order of names. It also shortens the descriptions of plugins and keys.
func normalize(value any, exact bool) any {
	switch v := value.(type) {
	case []any:
		list := []any{}
		for _, item := range v {
			item = normalize(item, exact)
			if item != nil {
				list = append(list, item)
			}
		}
		slices.SortFunc(list, func(a, b any) int { return strings.Compare(fmt.Sprint(a), fmt.Sprint(b)) })
		return list
	case map[string]any:
		if short, ok := shorten(v); ok {
			return short
		}
		delete(v, "delivery") // of a task's status; Apache's worker has no such member
		for key, member := range v {
			isOwn := slices.Contains([]string{"version", "commit", "trace", "last_modified", "task.class"}, key) || (key == "message" && !exact)
			v[key] = normalize(member, exact)
			if isOwn && member != nil && member != "" {
				v[key] = "*"
			}
		}
	}
	return value
}

// shorten returns a plugin, a key's definition or the result of a validation in a short form. The form
// is nil for a plugin that is not in Apache's worker.
func shorten(v map[string]any) (short any, ok bool) {
	switch {
	case v["class"] != nil:
		class := v["class"].(string)
		if !strings.HasPrefix(class, "org.apache.kafka.") || strings.Contains(class, ".mirror.") || v["version"] == "" {
			return nil, true
		}
		return fmt.Sprint(v["type"], " ", strings.TrimPrefix(class, "org.apache.kafka.connect.")), true
	case v["importance"] != nil:
		name := v["name"].(string)
		fallback := v["default_value"]
		if strings.HasSuffix(name, ".version") || strings.HasSuffix(name, ".converter") || fallback == nil {
			fallback = "" // these defaults depend on the worker
		}
		return fmt.Sprint(name, " ", v["type"], " ", v["required"], " ", fallback, " #", len(v)), true
	case v["error_count"] != nil:
		invalid := []any{}
		for _, key := range v["configs"].([]any) {
			if value := key.(map[string]any)["value"].(map[string]any); len(value["errors"].([]any)) > 0 {
				invalid = append(invalid, value["name"])
			}
		}
		return map[string]any{"name": v["name"], "valid": fmt.Sprint(v["error_count"]) == "0", "invalid": normalize(invalid, false)}, true
	}
	return nil, false
}
