package chart

import (
	"bytes"
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"barnabas/internal/base/testwait"
	"barnabas/test/chaos/rig"
)

const (
	apiPort  = "6443"
	corePath = "/api/v1/namespaces/" + namespace
	appsPath = "/apis/apps/v1/namespaces/" + namespace
)

// controlPlane is etcd, an API server and a controller manager on host 0 of a router. Its ports are
// fixed, because the test has its own network.
type controlPlane struct {
	t         *testing.T
	dir       string
	client    *http.Client
	authority []byte // the API server's certificates, as PEM
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func startControlPlane(t *testing.T) *controlPlane {
	c := &controlPlane{t: t, dir: t.TempDir()}
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	must(t, err)
	c.write("accounts.key", string(pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)})))
	c.write("tokens.csv", "root,root,1,system:masters\nowner,owner,2\n")
	for _, user := range []string{"root", "owner"} {
		c.write(user+".json", fmt.Sprintf(`{"apiVersion": "v1", "kind": "Config", "current-context": "c",
			"clusters": [{"name": "c", "cluster": {"server": %q, "certificate-authority": "apiserver.crt"}}],
			"users": [{"name": "c", "user": {"token": %q}}], "contexts": [{"name": "c", "context": {"cluster": "c", "user": "c"}}]}`, c.url(), user))
	}
	c.start("etcd", "--data-dir=etcd", "--listen-client-urls=http://127.0.0.1:2379", "--advertise-client-urls=http://127.0.0.1:2379", "--listen-peer-urls=http://127.0.0.1:2380")
	c.start("kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", "--cert-dir=.", "--bind-address="+rig.Address(0, 0), "--advertise-address="+rig.Address(0, 0),
		"--secure-port="+apiPort, "--token-auth-file=tokens.csv", "--authorization-mode=RBAC", "--service-cluster-ip-range=10.96.0.0/24",
		"--service-account-key-file=accounts.key", "--service-account-signing-key-file=accounts.key", "--service-account-issuer="+c.url())
	testwait.NoError(t, "the API server is ready", func() (err error) {
		c.authority, err = os.ReadFile(filepath.Join(c.dir, "apiserver.crt"))
		if err != nil {
			return err
		}
		roots := x509.NewCertPool()
		roots.AppendCertsFromPEM(c.authority)
		c.client = &http.Client{Timeout: testwait.Limit, Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}}
		return c.send("GET", "/readyz", "", nil)
	})
	c.start("kube-controller-manager", "--kubeconfig=root.json", "--leader-elect=false", "--secure-port=0",
		"--controllers=statefulset,deployment,replicaset,job,disruption,serviceaccount,garbagecollector,clusterrole-aggregation")
	c.createNamespace()
	return c
}

// createNamespace creates a namespace that accepts only restricted pods, and whose admin is the user owner.
func (c *controlPlane) createNamespace() {
	must(c.t, c.send("POST", "/api/v1/namespaces", `{"metadata": {"name": "`+namespace+`", "labels": {"pod-security.kubernetes.io/enforce": "restricted"}}}`, nil))
	must(c.t, c.send("POST", "/apis/rbac.authorization.k8s.io/v1/namespaces/"+namespace+"/rolebindings",
		`{"metadata": {"name": "owner"}, "roleRef": {"kind": "ClusterRole", "name": "admin"}, "subjects": [{"kind": "User", "name": "owner"}]}`, nil))
	testwait.NoError(c.t, "the namespace is usable", func() error {
		if err := c.send("GET", corePath+"/serviceaccounts/default", "", nil); err != nil {
			return err
		}
		return c.helm("list")
	})
}

func (c *controlPlane) url() string { return "https://" + rig.Address(0, 0) + ":" + apiPort }

func (c *controlPlane) write(name, content string) {
	must(c.t, os.WriteFile(filepath.Join(c.dir, name), []byte(content), 0o600))
}

func (c *controlPlane) start(program string, args ...string) {
	var output bytes.Buffer
	cmd := exec.Command(filepath.Join(os.Getenv(kubernetesVariable), program), args...)
	cmd.Dir = c.dir
	cmd.Env = []string{"HOME=" + c.dir}
	cmd.Stdout = &output
	cmd.Stderr = &output
	must(c.t, cmd.Start())
	c.t.Cleanup(func() {
		_ = cmd.Process.Kill() // it may have ended
		_ = cmd.Wait()         // reports the signal
		if c.t.Failed() {
			c.t.Logf("%s:\n%s", program, tail(output.Bytes()))
		}
	})
}

func tail(output []byte) []byte { return output[max(0, len(output)-3000):] }

// send sends a request with all rights, and decodes the response into result unless that is nil.
func (c *controlPlane) send(method, path, body string, result any) error {
	request, err := http.NewRequest(method, c.url()+path, bytes.NewReader([]byte(body)))
	if err != nil {
		return err
	}
	request.Header.Set("Authorization", "Bearer root")
	request.Header.Set("Content-Type", "application/json")
	if method == "PATCH" {
		request.Header.Set("Content-Type", "application/merge-patch+json")
	}
	response, err := c.client.Do(request)
	if err != nil {
		return err
	}
	content, err := io.ReadAll(response.Body)
	switch err := errors.Join(err, response.Body.Close()); {
	case err != nil:
		return err
	case response.StatusCode/100 != 2:
		return fmt.Errorf("%s %s: %s", method, path, content)
	case result == nil:
		return nil
	}
	return json.Unmarshal(content, result)
}

// helm runs Helm as the admin of the namespace.
func (c *controlPlane) helm(args ...string) error {
	if out, err := helm(append(args, "--kubeconfig", filepath.Join(c.dir, "owner.json"), "--namespace", namespace)...); err != nil {
		return fmt.Errorf("helm %q: %w\n%s", args, err, out)
	}
	return nil
}
