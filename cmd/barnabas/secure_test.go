package main

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"barnabas/internal/base/properties"
	"barnabas/internal/base/testwait"
	"barnabas/internal/connect/worker/rest"
)

// freeNodePorts returns a --port at which the ports of n nodes are free. They are below the ephemeral range,
// and above those that barnabas dev chooses for the tests that run meanwhile.
func freeNodePorts(t *testing.T, n int) int {
	t.Helper()
	for random := rand.New(rand.NewPCG(1, uint64(os.Getpid()))); ; {
		port := 31000 + random.IntN(1200)
		free := true
		for i := 0; i < 4*n && free; i++ {
			l, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", port+i/4*100+i%4))
			free = err == nil && l.Close() == nil
		}
		if free {
			return port
		}
	}
}

func TestSecureClusterStartsWithThePrintedCommands(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	port := freeNodePorts(t, 5) // the last are for the services
	setup := startProgram(t, nil, "secure", "--dir", dir, "--nodes", "4", "--port", fmt.Sprint(port))
	if code := setup.exitCode(t); code != 0 {
		t.Fatalf("exit code %d: %s", code, setup)
	}
	servers := fmt.Sprint("127.0.0.1:", port)
	admin := " --command-config " + dir + "/admin.properties"
	for _, command := range regexp.MustCompile(`(?m)^  barnabas (.*)`).FindAllStringSubmatch(setup.String(), -1) {
		args := strings.Fields(strings.ReplaceAll(command[1], "'", ""))
		if args[0] == "topics" {
			awaitOutput(t, servers, "broker-api-versions"+admin, `(?s)(\(id: .*){4}`)
		}
		if args[0] == "secure" {
			useServices(t, dir, append(args, "--port", fmt.Sprint(port+400)))
			continue
		}
		if p := startProgram(t, nil, args...); args[0] != "server" && p.exitCode(t) != 0 {
			t.Fatalf("%s: %s", command[1], p)
		}
	}
	text, err := os.ReadFile(dir + "/admin.properties")
	must(t, err)
	alice := filepath.Join(t.TempDir(), "alice.properties")
	must(t, os.WriteFile(alice, regexp.MustCompile(`username=.*`).ReplaceAll(text, []byte(`username=alice password="CHOOSE-ONE";`)), 0o600))
	testwait.NoError(t, "alice to be allowed to write", func() error {
		_, err := tool(t, servers, "one\n", "console-producer --sync --topic orders --command-config "+alice)
		return err
	})
	awaitOutput(t, servers, "console-consumer --topic orders --from-beginning --max-messages 1"+admin, "^one\n")
	if out, err := tool(t, servers, "", "topics --delete --topic orders --command-config "+alice); !strings.Contains(strings.ToLower(fmt.Sprint(out, err)), "authoriz") {
		t.Errorf("alice deletes the topic: %s, %v", out, err)
	}

	awaitOutput(t, servers, "topics why orders --admin-config "+dir+"/admin-http.properties"+admin, "orders")
	noLogin := filepath.Join(t.TempDir(), "trust.properties")
	must(t, os.WriteFile(noLogin, []byte("ssl.truststore.location="+dir+"/ca.pem"), 0o600))
	for flags, want := range map[string]string{"": "uses TLS", " --admin-config " + noLogin: "needs a valid login"} {
		if out, err := tool(t, servers, "", "topics why orders"+flags+admin); !strings.Contains(fmt.Sprint(out, err), want) {
			t.Errorf("topics why%s: %s, %v; want %q", flags, out, err, want)
		}
	}
}

func TestTheProfileOfASecureDevClusterReachesItsRegistry(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	dev, _ := startDev(t, dir, "--port", "0", "--nodes", "1", "--secure")
	environ := []string{"BARNABAS_CONFIG_DIR=" + t.TempDir()}
	must(t, os.WriteFile(dir+"/note.avsc", []byte(`"string"`), 0o600))
	must(t, os.WriteFile(dir+"/notes", []byte(`"hello"`), 0o600))
	for _, step := range []struct{ line, want string }{
		{line: dev.await(t, `barnabas (profile create .* --use)\n`)[1], want: "The current profile is dev"},
		{line: "topic create t", want: "created"},
		{line: "schema register t-value " + dir + "/note.avsc", want: "version 1"},
		{line: "schema list", want: "t-value"},
		{line: "produce t " + dir + "/notes"},
		{line: "consume t -o json", want: `"avro"`},
	} {
		if p := startProgram(t, environ, strings.Fields(step.line)...); p.exitCode(t) != 0 || !strings.Contains(p.String(), step.want) {
			t.Fatalf("%s:\n%s", step.line, p)
		}
	}
}

func TestSecureDevClusterRunsItsServicesAndResumes(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	dev, servers := startDev(t, dir, "--port", "0", "--nodes", "1", "--secure")
	admin := " --command-config " + dir + "/security/admin.properties"
	httpConfig := dir + "/security/admin-http.properties"
	_, err := tool(t, servers, "", "topics --create --topic t"+admin)
	must(t, err)
	list, err := properties.Read(httpConfig)
	must(t, err)
	client, err := rest.NewClient(properties.Map(list))
	must(t, err)
	login := properties.Map(list)["basic.auth.user.info"] + "@"
	url := func(name string) string { return dev.await(t, name+` +(https://\S+)`)[1] }
	expect := func(login, base, method, path, contentType, body, want string) {
		t.Helper()
		request, err := http.NewRequest(method, strings.Replace(base, "//", "//"+login, 1)+path, strings.NewReader(body))
		must(t, err)
		request.Header.Set("Content-Type", contentType)
		response, err := client.Do(request)
		must(t, err)
		text, err := io.ReadAll(response.Body)
		must(t, err)
		must(t, response.Body.Close())
		if got := fmt.Sprint(response.StatusCode, " ", string(text)); !regexp.MustCompile(want).MatchString(got) {
			t.Errorf("%s %s%s: %s, want %s", method, base, path, got, want)
		}
	}
	for _, base := range []string{url("schema-registry"), url("rest-proxy"), url("connect"), url(`:\d+`)} {
		expect("", base, "GET", "/livez", "", "", "^200")
		expect("", base, "GET", "/metrics", "", "", "^401")
		expect("admin:wrong@", base, "GET", "/metrics", "", "", "^401")
		expect(login, base, "GET", "/metrics", "", "", "^200")
	}
	expect(login, url("rest-proxy"), "POST", "/topics/t", "application/vnd.kafka.avro.v2+json", `{"value_schema":"\"string\"","records":[{"value":"x"}]}`, `^200.*"offset":0`)
	expect(login, url("schema-registry"), "GET", "/subjects", "", "", `^200.*t-value`)

	expect(login, url("connect"), "PUT", "/connectors/lines/config", "application/json", `{"connector.class":"FileStreamSource","topic":"lines","file":"../lines"}`, "^400.*working directory")
	source := filepath.Join(filepath.Dir(dir), "lines")
	must(t, os.WriteFile(source, []byte("hello\n"), 0o600))
	expect(login, url("connect"), "PUT", "/connectors/lines/config", "application/json", `{"connector.class":"FileStreamSource","topic":"lines","file":"`+source+`"}`, "^201")
	awaitOutput(t, servers, "console-consumer --topic lines --from-beginning --max-messages 1"+admin, "hello")
	if p := startProgram(t, nil, "connect", "list", "--url", url("connect"), "--command-config", httpConfig); p.exitCode(t) != 0 || !strings.Contains(p.String(), "lines") {
		t.Errorf("connect list: %s", p)
	}

	must(t, dev.cmd.Process.Signal(syscall.SIGTERM))
	if code := dev.exitCode(t); code != 0 {
		t.Fatalf("exit code %d after SIGTERM", code)
	}
	startDev(t, dir, "--kafka-only")
	awaitOutput(t, servers, "topics --list"+admin, "(?m)^lines$")
}
