package containers

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"barnabas/internal/base/testwait"
	"barnabas/test/kit/docker"
	"barnabas/test/kit/sandbox"
)

// root is the root of the source tree.
const root = "../.."

// engine is shared by all tests. Each removes its containers and volumes.
var engine *docker.Engine

func TestMain(m *testing.M) {
	if err := runWithEngine(m); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func runWithEngine(m *testing.M) (err error) {
	dir, err := os.MkdirTemp("", "containers")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	engine, err = docker.Start(dir)
	if err != nil {
		return err
	}
	if m.Run() != 0 {
		err = errors.New(engine.Logs())
	}
	return errors.Join(err, engine.Close())
}

// buildImages makes the base images, and then runs the manual's commands that build barnabas and barnabas-shell.
var buildImages = sync.OnceValue(func() error {
	base, err := baseImage()
	if err != nil {
		return err
	}
	if err := engine.ImportDebian("debian:bookworm-slim", base); err != nil {
		return err
	}
	if err := engine.ImportGo("golang:1.27", base, filepath.Join(root, "cmd/barnabas")); err != nil {
		return err
	}
	commands, err := findBlock("operate/image.md", "sh", "docker build")
	if err != nil {
		return err
	}
	_, err = shell(commands)
	return err
})

// baseImage returns a Debian in which Containerfile.shell can install its packages.
func baseImage() (docker.Debian, error) {
	packages, err := os.ReadFile(filepath.Join(root, "contrib/image/shell/packages.txt"))
	return docker.Debian{Available: strings.Fields(string(packages))}, err
}

// useImages begins a test. At its end, it removes all containers and volumes, and shows their logs after a failure.
func useImages(t *testing.T) {
	t.Helper()
	must(t, buildImages())
	t.Cleanup(func() {
		for name := range strings.FieldsSeq(run(t, "docker ps --all --format '{{.Names}}'")) {
			if t.Failed() {
				t.Logf("%s:\n%s", name, run(t, `docker logs --tail 40 "$1" 2>&1`, name))
			}
			run(t, `docker rm --force "$1"`, name)
		}
		run(t, "docker volume prune --force; docker network prune --force")
	})
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// findBlock returns the first code block of a manual page that is in that language and contains part.
func findBlock(page, language, part string) (string, error) {
	text, err := os.ReadFile(filepath.Join(root, "docs", page))
	if err != nil {
		return "", err
	}
	for _, match := range regexp.MustCompile("(?s)```"+language+"\n(.*?)```").FindAllStringSubmatch(string(text), -1) {
		if strings.Contains(match[1], part) {
			return match[1], nil
		}
	}
	return "", fmt.Errorf("%s has no block of %s with %q", page, language, part)
}

func block(t *testing.T, page, language, part string) string {
	t.Helper()
	text, err := findBlock(page, language, part)
	must(t, err)
	return text
}

// shell runs a script with the engine's client, in the root of the source tree, and returns its standard output.
func shell(script string, args ...string) (string, error) {
	cmd := engine.Command("bash", append([]string{"-ec", script, "bash"}, args...)...)
	cmd.Dir = root
	return sandbox.Output(cmd)
}

// run is shell for a script that must succeed.
func run(t *testing.T, script string, args ...string) string {
	t.Helper()
	out, err := shell(script, args...)
	must(t, err)
	return out
}

// dial connects from the engine's host.
func dial(ctx context.Context, network, address string) (net.Conn, error) {
	return engine.Dial(ctx, network, strings.Replace(address, "localhost:", "127.0.0.1:", 1))
}

// call sends a request from the engine's host, and returns the body of a successful response. A body is for the REST proxy.
func call(t *testing.T, method, url, body string) (string, error) {
	request, err := http.NewRequestWithContext(testwait.Context(t), method, url, strings.NewReader(body))
	must(t, err)
	if body != "" {
		request.Header.Set("Content-Type", "application/vnd.kafka.v2+json")
	}
	response, err := (&http.Transport{DialContext: dial, DisableKeepAlives: true}).RoundTrip(request)
	if err != nil {
		return "", err
	}
	text, err := io.ReadAll(response.Body)
	if response.StatusCode >= http.StatusMultipleChoices {
		err = fmt.Errorf("%s %s: %s %s", method, url, response.Status, text)
	}
	return string(text), errors.Join(err, response.Body.Close())
}

// awaitText waits until the response to a GET request contains want.
func awaitText(t *testing.T, url, want string) {
	t.Helper()
	testwait.NoError(t, url, func() error {
		text, err := call(t, http.MethodGet, url, "")
		if err == nil && !strings.Contains(text, want) {
			err = fmt.Errorf("the response lacks %s: %s", want, text)
		}
		return err
	})
}
