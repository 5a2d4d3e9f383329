package backupservice

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/internal/backup/standby"
	"barnabas/internal/backup/status"
	"barnabas/internal/objectstore"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

// readOnlyStore fails its test at a write.
type readOnlyStore struct {
	objectstore.Archive
	t *testing.T
}

func (s readOnlyStore) Put(_ context.Context, key string, _ objectstore.Body, _ objectstore.PutOptions) error {
	s.t.Errorf("the standby writes %s", key)
	return errors.ErrUnsupported
}

func (s readOnlyStore) Delete(_ context.Context, key string) error {
	s.t.Errorf("the standby deletes %s", key)
	return errors.ErrUnsupported
}

func TestAStandbyReportsWhatItFollows(t *testing.T) {
	t.Parallel()
	source := testnode.Start(t, kafkatest.Topic("orders", 2), kafkatest.Topic("mistake", 1))
	produce(t, source, "orders", "k", "v")
	dir := t.TempDir()
	sourceID := start(t, source, dir).awaitProtection().ClusterID
	open := func(objectstore.Config) (objectstore.Archive, error) {
		return readOnlyStore{Archive: objectstore.Files(dir), t: t}, nil
	}
	settings := []string{"bootstrap.servers=" + testnode.Start(t).Addr(), "store=s3://bucket", "client.ssl.key.password=hunter2",
		"rsm.config.storage.aws.access.key.id=id", "rsm.config.storage.aws.secret.access.key=hunter2"}
	i, err := tryCommand(t, RunStandby, open, settings...)
	check(t, err)
	report := awaitReport(i, "a complete standby", func(r status.StandbyReport) bool { return !r.CompleteUpTo.IsZero() })
	if report.Phase != string(standby.Following) || report.SourceClusterID != sourceID || report.Topics != 2 || report.Partitions != 3 ||
		report.Applied.Number == 0 || len(report.Problems) > 0 {
		t.Errorf("the status is %+v", report)
	}
	i.wantReadiness(http.StatusOK)
	checkNamesOfMetrics(t, i, standbyNamespace, "docs/operate/backup-monitoring.md")

	admin := must(client.NewAdmin(client.Properties{"bootstrap.servers": source.Addr()}))
	check(t, errors.Join(admin.DeleteTopics(t.Context(), "mistake"), admin.Close()))
	awaitReport(i, "the deleted topic", func(r status.StandbyReport) bool {
		return slices.ContainsFunc(r.Problems, func(p status.Problem) bool {
			return p.Severity == status.Note && strings.Contains(fmt.Sprint(p.Details), "mistake: deleted")
		})
	})
	for _, path := range []string{status.Path, "/metrics", "/readyz"} {
		if _, body := i.get(path); strings.Contains(body+i.log.String(), "hunter2") {
			t.Errorf("%s: %s\n%s", path, body, i.log.String())
		}
	}
}

func TestTheStandbysKeysReachTheFollower(t *testing.T) {
	properties := map[string]string{"bootstrap.servers": "standby.invalid:9092", "store": "file://" + t.TempDir(),
		"interval.ms": "5", "deleted.topics.retention.ms": "7000", "replication.factor": "2", "skip.acls": "true"}
	c, got, err := readStandbyConfig(properties, slog.New(slog.DiscardHandler))
	check(t, err)
	if got.Interval != 5*time.Millisecond || got.DeletedRetention != 7*time.Second || got.Replicas != 2 || !got.SkipACLs || c.client["client.id"] != "barnabas-standby" {
		t.Errorf("the options are %+v, and the client's %v", got, c.client)
	}
}

func TestTheStandbysMistakesAreNamed(t *testing.T) {
	t.Parallel()
	// No request is sent to the brokers, which are this server.
	nobody := httptest.NewServer(http.NotFoundHandler())
	defer nobody.Close()
	brokers := "bootstrap.servers=" + nobody.Listener.Addr().String()
	store := " store=file://" + t.TempDir()
	absent := filepath.Join(t.TempDir(), "absent")
	for lines, want := range map[string]string{
		store:                               "bootstrap.servers is required",
		brokers:                             "store is required",
		brokers + " store=file://" + absent: absent,
		brokers + store + " replication.factor=-1":                   "replication.factor",
		brokers + store + " deleted.topics.retention.ms=-1":          "deleted.topics.retention.ms",
		brokers + store + " topic.config.barnabas.restore.follows=x": "topic.config.* cannot set barnabas.restore.follows",
		brokers + store + " security.protocol=SSL":                   "client.security.protocol",
	} {
		if _, err := tryCommand(t, RunStandby, nil, strings.Fields(lines)...); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", lines, err, want)
		}
	}
}
