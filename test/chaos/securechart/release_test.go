package securechart

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"barnabas/internal/base/testwait"
	"barnabas/internal/base/version"
	"barnabas/test/kit"
	"barnabas/test/kit/kube"
	"barnabas/test/kit/sandbox"
)

var (
	kubernetesVersion = flag.String("kubernetes", "", "also run the tests that need a cluster, with this version")
	helmVersion       = flag.String("helm", kit.HelmVersion, "the version of Helm")
	prebuiltRelease   = flag.String("released", "", "absolute path of the last release's binary; by default it is built")
)

const (
	root     = "../../.."
	chartDir = root + "/contrib/helm/barnabas"
	// name begins the names of the objects of the release kafka.
	name = "kafka-barnabas"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// release is the Helm release kafka in the namespace default of a Kubernetes of its own.
type release struct {
	t *testing.T
	*kube.Cluster
	binary string
	// dir is the working directory of commands. It has the profiles, and a link to contrib.
	dir string
	// cookies has the session of the console.
	cookies http.CookieJar
}

func startKubernetes(t *testing.T) *release {
	if *kubernetesVersion == "" {
		t.Skip("runs with -kubernetes VERSION")
	}
	built, err := kit.BuildBarnabas(t.TempDir())
	must(t, err)
	c, err := kube.Start(t.TempDir(), kube.Options{Zones: []string{"a", "b", "c"}, Kubernetes: *kubernetesVersion, Helm: *helmVersion})
	must(t, err)
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(c.Describe())
		}
		must(t, c.Close())
	})
	must(t, c.LoadImage(root, built.Binary, "barnabas:"+version.Number))
	r := &release{t: t, Cluster: c, binary: built.Binary, dir: t.TempDir()}
	r.cookies, err = cookiejar.New(nil)
	must(t, err)
	contrib, err := filepath.Abs(root + "/contrib")
	must(t, err)
	must(t, os.Symlink(contrib, filepath.Join(r.dir, "contrib")))
	return r
}

// command returns a line of shell that runs outside the pods' network.
func (r *release) command(line string) *exec.Cmd {
	cmd := r.Command("bash", "-o", "pipefail", "-c", `barnabas() { "$BINARY" "$@"; }; `+line)
	cmd.Dir = r.dir
	cmd.Env = append(cmd.Env, "BINARY="+r.binary, "BARNABAS_CONFIG_DIR="+r.dir)
	return cmd
}

func (r *release) try(line string) (string, error) { return sandbox.Output(r.command(line)) }

func (r *release) run(line string) string {
	r.t.Helper()
	start := time.Now()
	out, err := r.try(line)
	must(r.t, err)
	r.t.Logf("%.0fs: %.120s", time.Since(start).Seconds(), line)
	return out
}

// expectRefusal runs a line that must fail with a message.
func (r *release) expectRefusal(line, message string) {
	r.t.Helper()
	if out, err := r.try(line); err == nil || !strings.Contains(err.Error(), message) {
		r.t.Fatalf("%s: want a failure with %q, got %v\n%s", line, message, err, out)
	}
}

// await repeats a line until it succeeds and prints a text.
func (r *release) await(line, text string) {
	r.t.Helper()
	testwait.NoError(r.t, line, func() error {
		out, err := r.try(line)
		if err == nil && !strings.Contains(out, text) {
			err = fmt.Errorf("want %q in:\n%s", text, out)
		}
		return err
	})
}

// manualCommands returns the lines of the first block of shell after a heading of the manual's pages.
func manualCommands(t *testing.T, heading string) []string {
	var page []byte
	for _, topic := range []string{"security", "teams", "outside"} {
		text, err := os.ReadFile(root + "/docs/operate/kubernetes-" + topic + ".md")
		must(t, err)
		page = append(page, text...)
	}
	block := regexp.MustCompile("(?s)# " + heading + "\n.*?```sh\n(.*?)\n```").FindSubmatch(page)
	if block == nil {
		t.Fatalf("the manual has no commands below %q", heading)
	}
	return strings.Split(strings.ReplaceAll(string(block[1]), "REGISTRY/", ""), "\n")
}

func (r *release) follow(heading string) {
	r.t.Helper()
	for _, line := range manualCommands(r.t, heading) {
		r.run(line)
	}
}

// secret returns an entry of the Secret with a suffix.
func (r *release) secret(suffix, key string) string {
	r.t.Helper()
	var s struct{ Data map[string][]byte }
	must(r.t, r.Request("GET", "/api/v1/namespaces/default/secrets/"+name+suffix, "", &s))
	return string(s.Data[key])
}

func (r *release) password(user string) string { return r.secret("-logins", user) }

func (r *release) trust() *x509.CertPool {
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM([]byte(r.secret("-trust", "ca.crt")))
	return pool
}

func serviceHost(suffix string) string { return name + suffix + ".default.svc.cluster.local" }

func nodeHost(id int) string { return fmt.Sprintf("%s-%d.%s", name, id, serviceHost("-nodes")) }

// request is an HTTP request from inside the cluster. Without a user it has no login.
// The default password is the user's in the chart's Secret.
type request struct{ user, password, method, url, contentType, body string }

// send returns the status of the response, a space, and its body.
func (r *release) send(q request) (string, error) {
	return r.sendWith(r.newClient(), q)
}

func (r *release) newClient() *http.Client {
	return &http.Client{Timeout: time.Minute, Jar: r.cookies,
		Transport: &http.Transport{DisableKeepAlives: true, DialContext: r.DialInside, TLSClientConfig: &tls.Config{RootCAs: r.trust()}}}
}

// sendWith may run in any goroutine if the request has a password.
func (r *release) sendWith(client *http.Client, q request) (string, error) {
	req, err := http.NewRequest(q.method, q.url, strings.NewReader(q.body))
	if err != nil {
		return "", err
	}
	if q.user != "" && q.password == "" {
		q.password = r.password(q.user)
	}
	if q.user != "" {
		req.SetBasicAuth(q.user, q.password)
	}
	if q.contentType != "" {
		req.Header.Set("Content-Type", q.contentType)
	}
	response, err := client.Do(req)
	if err != nil {
		return "", err
	}
	defer func() { _ = response.Body.Close() }() // it is only read
	body, err := io.ReadAll(response.Body)
	return fmt.Sprintf("%d %s", response.StatusCode, body), err
}

// awaitResponse repeats a request until the result of send matches a pattern.
func (r *release) awaitResponse(q request, pattern string) {
	r.t.Helper()
	testwait.NoError(r.t, fmt.Sprintf("%s %s as %q", q.method, q.url, q.user), func() error {
		got, err := r.send(q)
		if err == nil && !regexp.MustCompile("(?s)^"+pattern).MatchString(got) {
			err = fmt.Errorf("want %s, got %.600s", pattern, got)
		}
		return err
	})
}

// servedSerial returns the serial number of the certificate at an address inside the cluster, which clients must accept.
func (r *release) servedSerial(address string) (string, error) {
	ctx, cancel := context.WithTimeout(r.t.Context(), 20*time.Second)
	defer cancel()
	conn, err := r.DialInside(ctx, "tcp", address)
	if err != nil {
		return "", err
	}
	defer func() { _ = conn.Close() }() // nothing is written after the handshake
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return "", err
	}
	secured := tls.Client(conn, &tls.Config{RootCAs: r.trust(), ServerName: host})
	if err := secured.HandshakeContext(ctx); err != nil {
		return "", err
	}
	return secured.ConnectionState().PeerCertificates[0].SerialNumber.String(), nil
}

// expectRenewal calls renew, and checks that each address then shows another certificate without a restart.
func (r *release) expectRenewal(addresses []string, renew func()) {
	r.t.Helper()
	const containers = "kubectl get pods -o jsonpath='{.items[*].status.containerStatuses[*].containerID}'"
	running := r.run(containers)
	before := map[string]string{}
	for _, address := range addresses {
		serial, err := r.servedSerial(address)
		must(r.t, err)
		before[address] = serial
	}
	renew()
	for _, address := range addresses {
		testwait.NoError(r.t, "a new certificate at "+address, func() error {
			serial, err := r.servedSerial(address)
			if serial == before[address] {
				return fmt.Errorf("it still has %s", serial)
			}
			return err
		})
	}
	if after := r.run(containers); after != running {
		r.t.Errorf("the renewal changed the containers from %s to %s", running, after)
	}
}
