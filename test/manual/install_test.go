package manual

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"barnabas/test/kit"
)

var packages = flag.String("packages", "", "test the output of contrib/package/build in this directory, and an installation with go install")

// useModule is the README's instruction for a module that imports Barnabas's packages.
const useModule = "go mod edit -replace=barnabas=git.example.com/barnabas.git@main\nGOPRIVATE=git.example.com go mod tidy\n"

// installDeb installs and purges the package on overlays, which leave the machine as it is.
const installDeb = `
mount -t tmpfs none layers
for dir in etc usr var; do
  mkdir layers/$dir layers/$dir.work
  mount -t overlay none -o lowerdir=/$dir,upperdir=layers/$dir,workdir=layers/$dir.work /$dir
done
dpkg -i "$PACKAGES"/barnabas_*_"$(dpkg --print-architecture)".deb >installed
version=$(dpkg-query --showformat='${Version}' --show barnabas)
test "$version" = "$("$ROOT/contrib/package/version")"
dpkg --compare-versions "$version" gt 0.0.0~20261231235959.gffffffffffff # as releases before 0.4 are named
eval "$(grep 'storage format' installed)"
test "$(stat -c %U /var/lib/barnabas/meta.properties)" = barnabas
grep -qx 'ExecStart=/usr/bin/barnabas server /etc/barnabas/server.properties' /lib/systemd/system/barnabas.service
/usr/share/barnabas/bin/kafka-storage.sh info -c /etc/barnabas/server.properties
dpkg --listfiles barnabas | grep -cE '^/usr/share/doc/barnabas/(README|docs/operate/disks).md$' | grep -x 2
cp /usr/bin/barnabas .
dpkg --purge barnabas
test ! -e /usr/bin/barnabas -a ! -e /etc/barnabas -a -f /var/lib/barnabas/meta.properties
`

// bash runs a script in dir and returns its output.
func bash(t *testing.T, dir, script string) string {
	t.Helper()
	root, err := filepath.Abs(filepath.Join("..", ".."))
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("bash", "-eu", "-o", "pipefail", "-c", script)
	cmd.Env = append(os.Environ(), "ROOT="+root, "PACKAGES="+*packages, "INSTALL_DEB="+installDeb)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s\n%v\n%s", script, err, out)
	}
	return string(out)
}

const unpack = `tar -xzf "$PACKAGES"/barnabas-*-"$(go env GOOS)-$(go env GOARCH)".tar.gz --strip-components=1` + "\n"

func needPackages(t *testing.T) {
	if *packages == "" {
		t.Skip("needs -packages")
	}
}

func TestInstalledBinariesRunTheTour(t *testing.T) {
	needPackages(t)
	bash(t, *packages, "sha256sum --check SHA256SUMS")
	commit := strings.TrimSpace(bash(t, ".", "git rev-parse --short=12 HEAD"))
	want := fmt.Sprintf("Barnabas v%s (commit %s", strings.TrimSpace(bash(t, ".", `"$ROOT/contrib/package/version"`)), commit)
	for name, script := range map[string]string{
		"archive":    unpack + "test -f manual/docs/operate/disks.md; bin/kafka-storage.sh random-uuid; ln -s bin/barnabas .",
		"deb":        `mkdir layers; unshare --mount bash -eu -c "$INSTALL_DEB"`,
		"go install": `git clone -q "file://$ROOT" source; (cd source; GOBIN=$OLDPWD go install -buildvcs=true ./cmd/barnabas); rm -rf source`,
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			bash(t, dir, script)
			if version := bash(t, dir, "./barnabas version"); !strings.HasPrefix(version, want) {
				t.Errorf("the version does not begin with %q:\n%s", want, version)
			}
			follow(t, "README.md", filepath.Join(dir, "barnabas"))
		})
	}
}

// runSamples starts the sample configurations on other ports and waits until each is ready.
const runSamples = `
trap 'kill $(jobs -p); wait; tail -n 20 *.log' EXIT
start() { # command, configuration, address of /readyz
  bin/barnabas $1 config/$2.properties >$2.log 2>&1 &
  curl --fail --silent --retry 1800 --retry-max-time 180 --retry-delay 1 --retry-all-errors "http://127.0.0.1:$3/readyz"
}
id=$(bin/barnabas storage random-uuid)
bin/barnabas storage format -c config/server.properties -t "$id" --standalone
bin/barnabas storage format -c config/controller.properties -t "$id" --standalone
bin/barnabas storage format -c config/broker.properties -t "$id"
echo barnabas.admin.listener=127.0.0.1:$P9095 >>config/broker.properties
start server controller $P9096
start server broker $P9095
start schema-registry schema-registry $P8081
start rest-proxy kafka-rest $P8082
start connect-distributed connect-distributed $P8083
kill $!
wait $!
start connect-standalone connect-standalone $P8083
if grep -E 'WARN.*(key|setting|propert|fewer replicas)' *.log; then exit 1; fi
`

// stopNode starts a node as the archive's README does, and stops it with the script. A service keeps running.
const stopNode = `
trap 'kill $(jobs -p); wait; tail -n 20 *.log' EXIT
eval "$(grep 'kafka-storage.sh format' README.txt)"
bin/kafka-server-start.sh config/server.properties --override barnabas.admin.listener=127.0.0.1:$P9095 >server.log 2>&1 &
node=$!
curl --fail --silent --retry 1800 --retry-max-time 180 --retry-delay 1 --retry-all-errors "http://127.0.0.1:$P9095/readyz"
bin/barnabas console --bootstrap-server 127.0.0.1:$P9092 --listen 127.0.0.1:$P8081 >console.log 2>&1 &
curl --fail --silent --retry 1800 --retry-max-time 180 --retry-delay 1 --retry-all-errors "http://127.0.0.1:$P8081/readyz"
if bin/kafka-server-stop.sh --node-id=2; then exit 1; fi
bin/kafka-server-stop.sh
wait $node
test -f data/.kafka_cleanshutdown
test "$(bin/kafka-server-stop.sh || true)" = "No kafka server to stop"
curl --fail --silent "http://127.0.0.1:$P8081/" >/dev/null
`

func TestSampleConfigurationsRun(t *testing.T) { runInArchive(t, runSamples) }

func TestSampleNodeStopsByScript(t *testing.T) { runInArchive(t, stopNode) }

// runInArchive runs commands in the unpacked archive, whose configurations get free ports.
func runInArchive(t *testing.T, commands string) {
	needPackages(t)
	ports := []string{"9092", "9093", "9095", "9096", "8081", "8082", "8083"}
	free, err := kit.FreePorts(len(ports))
	if err != nil {
		t.Fatal(err)
	}
	script := unpack
	for i, port := range ports {
		script += fmt.Sprintf("P%s=%d; sed -i 's/:%[1]s\\b/:%[2]d/' config/*\n", port, free[i])
	}
	bash(t, t.TempDir(), script+commands)
}

// copyFirstProgram makes a package of the manual's first Streams program and its test.
const copyFirstProgram = `mkdir first
first_block() { awk '/^\140\140\140$/ && inside { exit } inside; /^\140\140\140go$/ { inside = 1 }' "$ROOT/docs/streams/$1.md"; }
first_block first-program >first/main.go
{ echo 'package main; import ("testing"; "barnabas/streams/streamstest")'; first_block testing; } >first/main_test.go
`

func TestAnotherModuleUsesThePackages(t *testing.T) {
	needPackages(t)
	if readme := bash(t, ".", `cat "$ROOT/README.md"`); !strings.Contains(readme, useModule) {
		t.Fatalf("the README does not say:\n%s", useModule)
	}
	out := bash(t, t.TempDir(), `git init -q --initial-branch=main barnabas
git -C "$ROOT" archive HEAD | tar -x -C barnabas # the checkout may be shallow
git -C barnabas add --force .
# With this many new files, a commit starts a repack in the background, which would outlive the test.
git -C barnabas config gc.auto 0
git -C barnabas config maintenance.auto false
git -C barnabas -c user.name=test -c user.email=test@example.com commit -qm tree
# Git reads the README's URL from that directory, and may use no network.
export GIT_CONFIG_COUNT=4 GIT_CONFIG_KEY_2=protocol.allow GIT_CONFIG_VALUE_2=never GIT_CONFIG_KEY_3=protocol.file.allow GIT_CONFIG_VALUE_3=always
export GIT_CONFIG_KEY_0="url.file://$PWD/barnabas.insteadOf" GIT_CONFIG_VALUE_0=https://git.example.com/barnabas
export GIT_CONFIG_KEY_1="url.file://$PWD/barnabas.insteadOf" GIT_CONFIG_VALUE_1=https://git.example.com/barnabas.git
mkdir shop; cd shop
cp "$ROOT/test/manual/testdata/shop_test.go" .
go mod init example.com/shop
`+copyFirstProgram+useModule+"go test -vet=off -v ./...")
	for _, want := range []string{"--- PASS: TestOrdersAreShouted", "--- PASS: TestWordCount", ": be 2\n"} {
		if !strings.Contains(out, want) {
			t.Errorf("the output lacks %q:\n%s", want, out)
		}
	}
}
