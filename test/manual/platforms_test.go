package manual

import (
	"flag"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

var (
	windows = flag.String("windows", "", "run the unpacked zip archive in this directory under Wine; its bin must also have wordcount.exe")
	arm64   = flag.String("arm64", "", "run this linux/arm64 binary under qemu-aarch64")
)

// platform is a binary for another system, and a node for it to use.
type platform struct {
	*kit.Barnabas
	node *kit.Node
	// path returns the name by which the binary knows a file.
	path func(file string) string
}

func TestWindowsUnderWine(t *testing.T) {
	if *windows == "" {
		t.Skip("needs -windows")
	}
	startWine(t)
	native, err := kit.BuildBarnabas(t.TempDir())
	requireNoError(t, err)
	p := platform{
		Barnabas: emulate(t, "wine", filepath.Join(*windows, "bin", "barnabas.exe")),
		node:     startSmokeNode(t, native),
		path:     func(file string) string { return "Z:" + file },
	}
	p.expect(t, "windows/amd64", "version")
	p.smoke(t)
	t.Run("node commands", func(t *testing.T) {
		for _, command := range []string{"server", "dev", "storage", "secure", "kafka-server-start"} {
			if out, err := p.Tool(command); err != nil || out.Exit != 1 || !strings.Contains(out.Stderr, "WSL") {
				t.Errorf("%s: %+v, %v", command, out, err)
			}
		}
	})
	t.Run("script names", func(t *testing.T) {
		renamed := filepath.Join(t.TempDir(), "kafka-topics.exe")
		requireNoError(t, os.Symlink(filepath.Join(*windows, "bin", "barnabas.exe"), renamed))
		for _, program := range []string{renamed, filepath.Join(*windows, "bin", "kafka-topics.bat")} {
			script := platform{Barnabas: emulate(t, "wine", program)}
			script.expect(t, "smoke", "--bootstrap-server", p.node.Address(), "--list")
		}
	})
	t.Run("streams", p.countWords)
}

func TestArm64UnderQEMU(t *testing.T) {
	if *arm64 == "" {
		t.Skip("needs -arm64")
	}
	binary := emulate(t, "qemu-aarch64", *arm64)
	p := platform{Barnabas: binary, node: startSmokeNode(t, binary), path: func(file string) string { return file }}
	p.expect(t, "linux/arm64", "version")
	p.smoke(t)
	t.Run("recovery", func(t *testing.T) {
		requireNoError(t, p.node.Kill())
		requireNoError(t, p.node.Start())
		p.expect(t, "Müller", "console-consumer", "--bootstrap-server", p.node.Address(), "--topic", "smoke", "--partition", "0", "--offset", "0", "--max-messages", "1")
	})
}

// smoke runs what every platform has. The later steps read the topic of the first.
func (p platform) smoke(t *testing.T) {
	if !t.Run("records", p.roundTrip) {
		t.FailNow()
	}
	t.Run("closed pipe", p.closedPipe)
	t.Run("refused connection", p.refusedConnection)
	t.Run("services", p.services)
	t.Run("backup", p.backup)
	t.Run("connect", p.connect)
}

func (p platform) roundTrip(t *testing.T) {
	server := "--bootstrap-server=" + p.node.Address()
	p.expect(t, "Created topic smoke", "topics", server, "--create", "--topic", "smoke")
	codecs := []string{"none", "gzip", "snappy", "lz4", "zstd"}
	want := ""
	for _, codec := range codecs {
		p.produce(t, "smoke", "Müller "+codec+"\r\n", "--compression-codec", codec)
		want += "Müller " + codec + "\n"
	}
	p.expect(t, want, "console-consumer", server, "--topic", "smoke", "--group", "readers", "--from-beginning", "--max-messages", fmt.Sprint(len(codecs)))
	p.expect(t, "smoke", "consumer-groups", server, "--describe", "--group", "readers")
	segment := filepath.Join(p.node.DataDir(), "smoke-0", "00000000000000000000.log")
	p.expect(t, "payload: Müller zstd", "dump-log", "--print-data-log", "--files", p.path(segment))
}

func (p platform) closedPipe(t *testing.T) {
	reader, writer, err := os.Pipe()
	requireNoError(t, err)
	requireNoError(t, reader.Close())
	var stderr strings.Builder
	cmd := exec.CommandContext(t.Context(), p.Binary, "console-consumer", "--bootstrap-server", p.node.Address(), "--topic", "smoke", "--from-beginning", "--timeout-ms", "60000")
	cmd.Stdout = writer
	cmd.Stderr = &stderr
	err = cmd.Run()
	requireNoError(t, writer.Close())
	if err != nil || !strings.HasSuffix(stderr.String(), "Processed a total of 0 messages\n") {
		t.Errorf("%v\n%s", err, &stderr)
	}
}

func (p platform) refusedConnection(t *testing.T) {
	ports, err := kit.FreePorts(1)
	requireNoError(t, err)
	out, err := p.Tool("doctor", "--bootstrap-server", fmt.Sprint("127.0.0.1:", ports[0]))
	if err != nil || out.Exit == 0 || !strings.Contains(out.Stdout+out.Stderr, "refuses connections") {
		t.Errorf("%+v, %v", out, err)
	}
}

func (p platform) services(t *testing.T) {
	cluster := "bootstrap.servers=" + p.node.Address()
	registry := p.startService(t, "schema-registry", "kafkastore."+cluster)
	proxy := p.startService(t, "rest-proxy", cluster, "schema.registry.url="+registry.URL)
	console := p.startService(t, "console", cluster, "schema.registry.url="+registry.URL)
	p.expect(t, "Created", "topics", "--bootstrap-server", p.node.Address(), "--create", "--topic", "numbers")
	expectResponse(t, proxy, "POST /topics/numbers", "application/vnd.kafka.avro.v2+json", `{"value_schema":"\"long\"","records":[{"value":7}]}`, `"offset":0`)
	expectResponse(t, registry, "GET /subjects", "", "", "numbers-value")
	expectResponse(t, console, "GET /", "", "", "/assets/")
	expectResponse(t, console, "GET /api/topics", "", "", "numbers")
	p.shortCommands(t, registry.URL)
}

// shortCommands adds to the topic of the services, through a profile.
func (p platform) shortCommands(t *testing.T, registry string) {
	t.Setenv("BARNABAS_CONFIG_DIR", p.path(t.TempDir()))
	p.expect(t, "", "profile", "create", "smoke", "-b", p.node.Address(), "--registry", registry, "--use")
	p.expect(t, "numbers", "topic", "list")
	input := filepath.Join(t.TempDir(), "numbers.txt")
	requireNoError(t, os.WriteFile(input, []byte("\ufeff8\r\n"), 0o644))
	p.expect(t, "", "produce", "numbers", p.path(input))
	p.expect(t, `"value":8,"valueFormat":"avro"`, "consume", "numbers", "--last", "1", "-o", "json")
}

func (p platform) backup(t *testing.T) {
	store := "file:///" + strings.TrimPrefix(p.path(t.TempDir()), "/")
	p.startService(t, "backup", "bootstrap.servers="+p.node.Address(), "store="+store, "topics=smoke", "interval.ms=1000")
	testwait.Until(t, "a backup that passes verify-backup", func() bool {
		out, err := p.Tool("cluster", "verify-backup", "--from", store, "--read-data")
		return err == nil && out.Exit == 0
	})
}

func (p platform) connect(t *testing.T) {
	dir := t.TempDir()
	copied := filepath.Join(dir, "copy.txt")
	const converter = "org.apache.kafka.connect.storage.StringConverter"
	worker := p.startService(t, "connect-standalone", "bootstrap.servers="+p.node.Address(), "key.converter="+converter, "value.converter="+converter,
		"offset.storage.file.filename="+p.path(filepath.Join(dir, "offsets")), "offset.flush.interval.ms=200")
	requireNoError(t, os.WriteFile(filepath.Join(dir, "lines.txt"), []byte("one\r\ntwo\r\n"), 0o644))
	expectResponse(t, worker, "PUT /connectors/source/config", "", fmt.Sprintf(`{"connector.class":"FileStreamSource","topic":"lines","file":%q}`, p.path(filepath.Join(dir, "lines.txt"))), "source")
	expectResponse(t, worker, "PUT /connectors/sink/config", "", fmt.Sprintf(`{"connector.class":"FileStreamSink","topics":"lines","file":%q}`, p.path(copied)), "sink")
	testwait.Until(t, "the copy and the source's offset", func() bool {
		text, _ := os.ReadFile(copied) // the files are missing at first
		offsets, _ := os.ReadFile(filepath.Join(dir, "offsets"))
		return string(text) == "one\ntwo\n" && strings.Contains(string(offsets), "position")
	})
}

// countWords runs a Streams application twice on one state directory, and stops it with Ctrl-C.
func (p platform) countWords(t *testing.T) {
	const input, output = "streams-plaintext-input", "streams-wordcount-output"
	server := "--bootstrap-server=" + p.node.Address()
	for _, topic := range []string{input, output} {
		p.expect(t, "Created", "topics", server, "--create", "--topic", topic)
	}
	state := p.path(t.TempDir())
	for count := 1; count <= 2; count++ {
		p.produce(t, input, "tea\n")
		app := exec.CommandContext(t.Context(), "wine", filepath.Join(*windows, "bin", "wordcount.exe"), "-bootstrap", p.node.Address(), "-state-dir", state)
		app.Stderr = t.Output()
		requireNoError(t, app.Start())
		p.expect(t, fmt.Sprintf("tea\t%d\n", count), "console-consumer", server, "--topic", output, "--from-beginning", "--max-messages", fmt.Sprint(count), "--timeout-ms", "120000",
			"--isolation-level", "read_committed", "--formatter-property", "print.key=true", "--value-deserializer", "org.apache.kafka.common.serialization.LongDeserializer")
		requireNoError(t, app.Process.Signal(syscall.SIGINT)) // Wine delivers it as Ctrl-C
		requireNoError(t, app.Wait())
	}
}

// expect runs a command that must succeed and print want.
func (p platform) expect(t *testing.T, want string, args ...string) {
	t.Helper()
	if out, err := p.Tool(args...); err != nil || out.Exit != 0 || !strings.Contains(out.Stdout, want) {
		t.Fatalf("%q does not print %q: %+v, %v", args, want, out, err)
	}
}

func (p platform) produce(t *testing.T, topic, lines string, more ...string) {
	t.Helper()
	cmd := exec.Command(p.Binary, append([]string{"console-producer", "--bootstrap-server", p.node.Address(), "--topic", topic}, more...)...)
	cmd.Stdin = strings.NewReader(lines)
	if out, err := kit.Run(cmd); err != nil || out.Exit != 0 {
		t.Fatalf("%q: %+v, %v", cmd.Args, out, err)
	}
}

func (p platform) startService(t *testing.T, command string, properties ...string) *kit.Service {
	t.Helper()
	service, err := p.StartService(t, t.TempDir(), command, properties...)
	requireNoError(t, err)
	return service
}

func expectResponse(t *testing.T, service *kit.Service, request, mediaType, body, want string) {
	t.Helper()
	if status, response, err := service.Call(request, mediaType, body); err != nil || status >= http.StatusMultipleChoices || !strings.Contains(response, want) {
		t.Fatalf("%s: no %q in %d %s, %v", request, want, status, response, err)
	}
}

func startSmokeNode(t *testing.T, binary *kit.Barnabas) *kit.Node {
	node, err := kit.NewNode(binary, t.TempDir())
	requireNoError(t, err)
	node.EndWith(t)
	requireNoError(t, node.Start())
	return node
}

// emulate returns a script that runs program under an emulator.
func emulate(t *testing.T, emulator, program string) *kit.Barnabas {
	script := filepath.Join(t.TempDir(), "barnabas")
	requireNoError(t, os.WriteFile(script, fmt.Appendf(nil, "#!/bin/sh\nexec %s '%s' \"$@\"\n", emulator, program), 0o755))
	return &kit.Barnabas{Binary: script}
}

// bootWine makes a prefix, and keeps its server running so that the server's helpers hold no pipe of a test.
// Go's runtime needs ProcessPrng, which Wine 8 lacks, so a library without code forwards it to RtlGenRandom.
const bootWine = `
wineserver --persistent </dev/null >boot.log 2>&1
wine wineboot --init </dev/null >>boot.log 2>&1 || { cat boot.log; exit 1; }
library=$WINEPREFIX/drive_c/windows/system32/bcryptprimitives.dll
if [ ! -e "$library" ]; then
  printf 'LIBRARY bcryptprimitives.dll\nEXPORTS\nProcessPrng = advapi32.SystemFunction036\n' >forward.def
  x86_64-w64-mingw32-as -o empty.o /dev/null
  x86_64-w64-mingw32-ld --shared --entry 0 -o "$library" empty.o forward.def
fi
`

func startWine(t *testing.T) {
	prefix := t.TempDir()
	t.Setenv("WINEPREFIX", prefix)
	t.Setenv("WINEDEBUG", "-all")
	t.Setenv("WINEDLLOVERRIDES", "mscoree,mshtml,winemenubuilder.exe=") // no downloads of Mono and Gecko, and no menu entries
	t.Cleanup(func() { bash(t, prefix, "wineserver --kill; wineserver --wait") })
	bash(t, prefix, bootWine)
}

func requireNoError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
