package manual

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"barnabas/test/kit"
)

// emergencyPages are relative to docs/operate.
var emergencyPages = []string{
	"backup.md", "copy-directories.md", "damaged-files.md", "disks.md", "recover-quorum.md", "replace-node.md", "restore.md",
	"standby.md", "troubleshooting.md", "truncated-records.md",
}

// drills lists each drill with the sections of which it must run every command. A page without
// an anchor means its introduction.
var drills = []struct {
	name     string
	run      func(*drill)
	sections []string
}{
	{"truncated records", restoreTruncatedRecords, []string{
		"disks.md#when-the-last-leader-may-have-lost-records", "truncated-records.md#restore-the-records"}},
	{"stray", putStrayBack, []string{
		"disks.md#a-replica-in-two-log-directories", "disks.md#missing-and-stray-replicas", "disks.md#put-a-stray-back",
		"truncated-records.md#restore-the-records-of-a-stray-directory"}},
	{"conflicting logs", resolveConflictingLogs, []string{"troubleshooting.md#the-logs-of-a-partition-contradict-each-other"}},
	{"conflicting follower", resolveConflictingFollower, []string{"troubleshooting.md#the-logs-of-a-partition-contradict-each-other"}},
	{"lost meta.properties", rewriteMetaProperties, []string{"damaged-files.md#a-lost-metaproperties"}},
	{"lost majority", recoverLostMajority, []string{
		"recover-quorum.md#the-command", "recover-quorum.md#two-of-three-disks-are-lost", "recover-quorum.md#end-transactions-that-lost-their-coordinator"}},
	{"two quorums", rejoinSecondQuorum, []string{"recover-quorum.md#two-quorums-with-one-cluster-id", "recover-quorum.md#rejoin-a-node"}},
	{"recovery from the wrong node", redoRecovery, []string{"recover-quorum.md#a-leader-with-another-history", "recover-quorum.md#copy-a-metadata-log"}},
	{"backup on another host", restoreOnAnotherHost, []string{"copy-directories.md#back-up", "recover-quorum.md#restore-a-backup-on-other-hosts"}},
	{"continuous backup", setUpBackup, []string{"backup.md#set-it-up"}},
	{"lost disk", replaceLostDisk, []string{"replace-node.md", "replace-node.md#replace-a-lost-disk"}},
	{"new id", replaceWithNewID, []string{"replace-node.md#use-a-new-id"}},
	{"bucket", restoreFromBucket, []string{"restore.md#restore-remote-segments"}},
	{"restore of a cluster", restoreCluster, []string{"restore.md#restore-a-cluster"}},
	{"restore of a topic", restoreTopic, []string{"restore.md#restore-a-deleted-topic", "restore.md#go-back-to-before-bad-records"}},
	{"restore of a group", restoreGroup, []string{"restore.md#restore-a-group"}},
	{"standby after a disaster", promoteAndGoBack, []string{
		"standby.md#set-it-up", "standby.md#run-a-drill", "standby.md#after-a-disaster",
		"standby.md#the-records-that-only-the-old-cluster-has", "standby.md#a-planned-switch"}},
	{"topics of a standby", promoteTopics, []string{"standby.md#promote-chosen-topics", "standby.md#deleted-topics"}},
	{"managed cluster", moveFromManaged, []string{"backup.md#managed-services", "standby.md#move-from-a-managed-kafka"}},
	{"blocked consumers", endTransactions, []string{"troubleshooting.md#a-transaction-blocks-consumers"}},
	{"reports", readReports, []string{
		"troubleshooting.md#old-records-are-not-deleted", "troubleshooting.md#a-group-is-stuck-or-keeps-rebalancing",
		"troubleshooting.md#a-node-is-slow-or-uses-much-memory", "disks.md#a-full-disk"}},
}

// notRun has the commands that no drill runs, with the reason.
var notRun = map[command]string{
	{"damaged-files.md#editing-and-copying-files", "cp -a"}:       "It names a way to copy, and the drill of a backup uses it.",
	{"damaged-files.md#editing-and-copying-files", "rsync -aX"}:   "It names a way to copy, and has no arguments.",
	{"damaged-files.md#editing-and-copying-files", "sed -i"}:      "It names a way to edit, and has no arguments.",
	{"restore.md#restore-a-cluster", "barnabas dev --kafka-only"}: "It names one way to start a cluster, which the tests of dev run.",
	{"standby.md#start-the-clients", "doctor --standby-url"}:      "It names an option, and has no arguments.",
}

// command is a fenced block or inline code of a page.
type command struct{ section, text string }

var (
	pageElement   = regexp.MustCompile(fence.String() + "|^#+ ([^\n]*)|`([^`]+)`")
	inlineCommand = regexp.MustCompile(`^(barnabas|cd|cp|curl|kill|mkdir|mv|rm)\s|^[a-z]\S*\s(?s:.*\s)?--?[a-zA-Z]`)
	commandName   = regexp.MustCompile(`^barnabas( [a-z][a-z-]*)+$`)
	editsByHand   = regexp.MustCompile(`(^|[\s;|&])(awk|mv|rm)\s`)
	notInAnchor   = regexp.MustCompile(`[^a-z0-9 _-]`)
)

// parseCommands returns the commands of a page, and every section.
func parseCommands(page, text string) (commands []command, sections []string) {
	section := page
	sections = []string{section}
	for _, m := range pageElement.FindAllStringSubmatch(text, -1) {
		switch body, heading, inline := m[2], m[3], m[4]; {
		case strings.HasPrefix(m[0], "##"):
			section = page + "#" + strings.ReplaceAll(notInAnchor.ReplaceAllString(strings.ToLower(heading), ""), " ", "-")
			sections = append(sections, section)
		case body != "":
			commands = append(commands, command{section: section, text: strings.TrimSpace(body)})
		case inlineCommand.MatchString(inline):
			commands = append(commands, command{section: section, text: strings.Join(strings.Fields(inline), " ")})
		}
	}
	return commands, sections
}

// readPage returns the page of a section.
func readPage(t *testing.T, section string) (page, text string) {
	page, _, _ = strings.Cut(section, "#")
	data, err := os.ReadFile(filepath.Join("..", "..", "docs", "operate", page))
	if err != nil {
		t.Fatal(err)
	}
	return page, string(data)
}

// commandsOf returns the commands of a section that a drill has to run.
func commandsOf(t *testing.T, section string) []command {
	commands, sections := parseCommands(readPage(t, section))
	if !slices.Contains(sections, section) {
		t.Fatalf("there is no section %s", section)
	}
	return slices.DeleteFunc(commands, func(c command) bool {
		return c.section != section || commandName.MatchString(c.text) || notRun[c] != ""
	})
}

func TestEmergencyPages(t *testing.T) {
	server, err := kit.BuildBarnabas(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Run("no command is left out", func(t *testing.T) { checkNoCommandIsLeftOut(t, server) })
	// Drills mostly wait, and t.Parallel would run only as many as there are cores.
	var all sync.WaitGroup
	for _, plan := range drills {
		all.Go(func() {
			t.Run(plan.name, func(t *testing.T) {
				d := newDrill(t, server)
				plan.run(d)
				for _, section := range plan.sections {
					for _, c := range commandsOf(t, section) {
						if !d.taken[c] {
							t.Errorf("%s: the drill has not run this command:\n%s", section, c.text)
						}
					}
				}
			})
		})
	}
	all.Wait()
}

func checkNoCommandIsLeftOut(t *testing.T, server *kit.Barnabas) {
	var drilled []string
	for _, plan := range drills {
		drilled = append(drilled, plan.sections...)
	}
	var commands []command
	for _, page := range emergencyPages {
		found, _ := parseCommands(readPage(t, page))
		commands = append(commands, found...)
	}
	names := map[string]bool{}
	for _, c := range commands {
		if editsByHand.MatchString(c.text) {
			t.Errorf("%s: an emergency procedure changes files only through a storage command:\n%s", c.section, c.text)
		}
		if commandName.MatchString(c.text) {
			names[c.text] = true
		} else if !slices.Contains(drilled, c.section) && notRun[c] == "" {
			t.Errorf("%s: this command has neither a drill nor a reason in notRun:\n%s", c.section, c.text)
		}
	}
	for name := range names {
		if out, err := server.Tool(append(strings.Fields(name)[1:], "--help")...); err != nil || out.Exit != 0 {
			t.Errorf("%s --help: %+v, %v", name, out, err)
		}
	}
	for c := range notRun {
		if !slices.Contains(commands, c) {
			t.Errorf("%s no longer has %q, which notRun lists", c.section, c.text)
		}
	}
}

func TestCommandsAreFoundInBlocksAndProse(t *testing.T) {
	const page = "# Title\nRun `barnabas doctor $B`, with `--json` if it logs `cannot elect a leader`.\n" +
		"## A lost `meta.properties`\n1. Do this:\n\n   ```\n   # `rm a`\n   ls\n   ```\n| `abort\n--topic a` | `rm b` | `log.dirs` |\n"
	got, _ := parseCommands("p.md", page)
	const lost = "p.md#a-lost-metaproperties"
	want := []command{{"p.md", "barnabas doctor $B"}, {lost, "# `rm a`\n   ls"}, {lost, "abort --topic a"}, {lost, "rm b"}}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
