package kit

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
)

// Search is a single node of OpenSearch or Elasticsearch, without authentication.
type Search struct{ httpServer }

// searchHome returns the installation of "opensearch" or "elasticsearch", and the Java that runs it.
// Elasticsearch is its makers' reduced build for integration tests, which has no data streams.
func searchHome(kind string) (home, java string, err error) {
	switch kind {
	case "opensearch":
		env, err := installed([]string{kind, "3.5.0"}, func(dir string) error {
			return commands(dir, []string{"micromamba", "create", "-q", "-y", "-p", filepath.Join(dir, "env"), "-c", "conda-forge", "opensearch=3.5.0"})
		}, "env")
		return filepath.Join(env, "libexec", kind), filepath.Join(env, "lib", "jvm"), err
	case "elasticsearch":
		home, err = installed([]string{kind, "8.19.21"}, func(dir string) error {
			return commands(dir, []string{"mvn", "-q", "-B", "dependency:copy", "-DoutputDirectory=" + dir,
				"-Dartifact=org.elasticsearch.distribution.integ-test-zip:elasticsearch:8.19.21:zip"}, []string{"unzip", "-q", "elasticsearch-8.19.21.zip"})
		}, "elasticsearch-8.19.21")
		if err == nil {
			java, err = exec.LookPath("java")
		}
		if err == nil {
			java, err = filepath.EvalSymlinks(java)
		}
		return home, filepath.Dir(filepath.Dir(java)), err
	}
	return "", "", fmt.Errorf("%q is not opensearch or elasticsearch", kind)
}

// StartSearch installs "opensearch" from conda-forge or "elasticsearch" from Maven Central if needed, and
// runs it. The process is killed, and its data removed, when the test ends.
func StartSearch(t Test, kind string) (*Search, error) {
	installation, java, err := searchHome(kind)
	if err != nil {
		return nil, err
	}
	ports, err := FreePorts(2)
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp("", "kit-"+kind+"-")
	if err != nil {
		return nil, err
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	// The server writes to its home, and refuses to run as root, whose cache another user cannot read.
	home := filepath.Join(dir, "home")
	setup := [][]string{{"cp", "-rL", installation, home}, {"mkdir", "-p", "home/plugins", "home/logs", "tmp"}}
	var command []string
	if os.Geteuid() == 0 {
		if kind == "opensearch" {
			setup = append(setup, []string{"cp", "-a", filepath.Dir(java), "lib"})
			java = filepath.Join(dir, "lib", "jvm")
		}
		setup = append(setup, []string{"chown", "-hR", "nobody", dir})
		command = []string{"setpriv", "--reuid", "nobody", "--regid", "nogroup", "--clear-groups"}
	}
	if err := commands(dir, setup...); err != nil {
		return nil, err
	}
	command = append(command, "env", "-C", dir, filepath.Join(home, "bin", kind), "-Ediscovery.type=single-node", "-Enetwork.host=127.0.0.1",
		fmt.Sprint("-Ehttp.port=", ports[0]), fmt.Sprint("-Etransport.port=", ports[1]), "-Ecluster.routing.allocation.disk.threshold_enabled=false")
	prefix := "OPENSEARCH"
	if kind == "elasticsearch" {
		prefix = "ES"
		command = append(command, "-Expack.security.enabled=false", "-Etelemetry.metrics.enabled=false", "-Etelemetry.tracing.enabled=false")
	}
	s := &Search{httpServer{URL: fmt.Sprint("http://127.0.0.1:", ports[0]), health: "/_cluster/health?wait_for_status=yellow", logFile: filepath.Join(dir, "log"), command: command,
		env: []string{prefix + "_JAVA_HOME=" + java, prefix + "_JAVA_OPTS=-Xms384m -Xmx384m -XX:TieredStopAtLevel=1", prefix + "_TMPDIR=" + filepath.Join(dir, "tmp")}}}
	t.Cleanup(func() {
		if err := s.Kill(); err != nil {
			t.Error(err)
		}
		if t.Failed() {
			t.Logf("log of %s:\n%s", kind, tail(s.logFile))
		}
	})
	return s, s.Start()
}

// Kill sends SIGKILL and waits. Elasticsearch's server is a child of its launcher. It needs Linux.
func (s *Search) Kill() error {
	if s.proc == nil {
		return nil
	}
	// A stopped launcher neither starts new children nor reaps the dead, so their ids stay theirs.
	if pid := s.proc.PID(); s.proc.cmd.Process.Signal(syscall.SIGSTOP) == nil {
		waitForState(pid, "TZ")
		lists, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", pid))
		for _, list := range lists {
			children, _ := os.ReadFile(list)
			for field := range strings.FieldsSeq(string(children)) {
				if child, err := strconv.Atoi(field); err == nil && syscall.Kill(child, syscall.SIGKILL) == nil {
					waitForState(child, "Z")
				}
			}
		}
	}
	return s.httpServer.Kill()
}

// Call makes one request, given as "METHOD PATH", with a JSON body or "". A status above 299 is an error.
func (s *Search) Call(request, body string) (string, error) {
	method, path, _ := strings.Cut(request, " ")
	r, err := http.NewRequest(method, s.URL+path, strings.NewReader(body))
	if err != nil {
		return "", err
	}
	r.Header.Set("Content-Type", "application/json")
	response, err := (&http.Client{Timeout: Patience, Transport: &http.Transport{DisableKeepAlives: true}}).Do(r)
	if err != nil {
		return "", err
	}
	text, err := io.ReadAll(response.Body)
	err = errors.Join(err, response.Body.Close())
	if err == nil && response.StatusCode > 299 {
		err = fmt.Errorf("%s: %s: %.1000s", request, response.Status, text)
	}
	return string(text), err
}
