package doctor

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"barnabas/internal/base/httpclient"
	"barnabas/internal/base/sorting"
)

// metricRule makes a finding of each node that reports a value above 0.
type metricRule struct {
	name            string
	severity        Severity
	problem, action string
}

func metricRules() []metricRule {
	return append([]metricRule{
		{hungMetric, Critical, "Directories whose writes hang", hungAction},
		{lostMetric, Critical, "Offsets of lost records, which were committed and which their partition no longer has",
			`Only the listed offsets are certain; earlier and later ones may be lost too. Restore them from a stray or kept files, or produce them again from their source, and check the groups that had read them. ` +
				`This is reported for 24 hours, also after a restore. See barnabas manual operate/disks#lost-records.`},
		{"barnabas_log_truncated_committed_bytes", Critical, "Bytes of committed records that were truncated because the leader did not have them",
			"They are kept for up to 7 days in the files *.committed.cut of the log directory. Copy them to a safe place, produce them again with barnabas restore-records, and delete them."},
		{"barnabas_metadata_damaged_files", Critical, "Damaged files of the metadata log that are not repaired yet", "The node's log names them. Keep the other voters running, and check its disk."},
		{"barnabas_quorum_recovering", Warning, "Voters that lost metadata and cannot vote yet", "It votes again when it has caught up and reached the other voters. Keep all of them running."},
		{"barnabas_setting_unapplied", Warning, "Settings that are not in effect, because the node keeps what an earlier start gave it",
			`The warnings at the top of the node's log name each, with the remedy. See barnabas manual operate/containers#the-data-directory.`},
		{"barnabas_replica_acknowledged_records_lost_total", Note, "Records that were acknowledged with acks=1 and lost in an election since its start",
			"The node's log names their offsets, and the files that keep them for a day. Producers with acks=all lose none. See barnabas manual operate/truncated-records."},
		{"barnabas_log_repairs_total", Note, "Damaged files of partitions that were repaired since its start", "Nothing is lost, but check the disk with SMART and dmesg."},
		{"barnabas_metadata_repairs_total", Note, "Damaged metadata files that were repaired since its start", "Nothing is lost. Unless you have set its metadata aside, check the disk with SMART and dmesg."},
		{failedFollowersMetric, Warning, "Followers that cannot apply what their leader sends", "The node's log names each partition and the error."},
	}, tieringRules()...)
}

// lostMetric is a lower bound, because a broker stores only the end of its last committed batch.
const lostMetric = "barnabas_log_lost_offsets"

const (
	certificateMetric  = "barnabas_tls_certificate_expiry_timestamp_seconds"
	certificateWarning = 14 * 24 * time.Hour
	// A note begins when the shipped alerts do.
	certificateNotice = 28 * 24 * time.Hour
	authorityNotice   = 90 * 24 * time.Hour
	maxMetricsBytes   = 64 << 20
)

// sample is one line of a node's metrics.
type sample struct {
	labels string // with the braces
	value  float64
}

// scraped is the outcome of reading a node's metrics.
type scraped struct {
	samples map[string][]sample // nil after an error
	err     error
}

// scrapeAll reads the admin listeners, once. Apache Kafka has none and is skipped.
func (e *exam) scrapeAll(ctx context.Context) {
	if e.scrapes != nil {
		return
	}
	e.scrapes = map[int32]scraped{}
	inParallel(slices.Collect(maps.Keys(e.nodes)), func(_ int, id int32) {
		listener, isBarnabas := e.nodes[id].settings[adminListenerKey]
		if !isBarnabas {
			return
		}
		samples, err := e.scrape(ctx, id, listener.Value)
		e.mu.Lock()
		defer e.mu.Unlock()
		e.scrapes[id] = scraped{samples: samples, err: err}
	})
	if e.AsUser {
		e.hideForeignTopics(ctx)
	}
}

// checkMetrics judges what the admin listeners report.
func (e *exam) checkMetrics(ctx context.Context) {
	e.scrapeAll(ctx)
	var failures []string
	for _, id := range sorting.Keys(e.scrapes) {
		if err := e.scrapes[id].err; err != nil {
			failures = append(failures, fmt.Sprintf("node %d: %v", id, err))
		}
		e.judgeMetrics(id, e.scrapes[id].samples, time.Now())
	}
	var unreached []string
	for _, id := range e.state.LiveIDs() {
		if e.nodes[id] == nil {
			unreached = append(unreached, fmt.Sprint("broker ", id))
		}
	}
	if len(unreached) > 0 {
		e.addUnchecked(Note, fmt.Sprintf("Brokers whose disks and damage were not checked, because their advertised address does not work: %d.", len(unreached)),
			"Run doctor again when it does.", unreached...)
	}
	if len(failures) > 0 {
		e.addUnchecked(Note, fmt.Sprintf("Nodes whose damage and certificates were not checked, because their admin listener cannot be read: %d.", len(failures)),
			"Run doctor on the node, or bind barnabas.admin.listener to an address that is reachable from here. For TLS and a login, set "+e.adminSetting("ssl.* and basic.auth.user.info")+".", failures...)
	}
}

func (e *exam) judgeMetrics(id int32, samples map[string][]sample, now time.Time) {
	e.judgeDamage(id, samples)
	e.judgeStrays(id, samples)
	e.judgeUploads(id, samples)
	e.judgeUnuploaded(id, samples)
	for _, rule := range metricRules() {
		total := 0.0
		var examples []string
		for _, s := range samples[rule.name] {
			total += s.value
			if s.value > 0 {
				examples = append(examples, fmt.Sprintf("%s%s %.0f", rule.name, s.labels, s.value))
			}
		}
		if total > 0 && (rule.name != hungMetric || !e.isHung(id)) {
			count := fmt.Sprintf("%.0f", total)
			if rule.name == lostMetric {
				count = "at least " + count
			}
			e.addAbout(e.ofNode(id), rule.severity, fmt.Sprintf("Node %d: %s: %s.", id, rule.problem, count), rule.action, examples...)
		}
	}
	e.judgeCertificates(id, samples[certificateMetric], now)
}

// judgeCertificates makes one finding of the stores of a node that expire together.
func (e *exam) judgeCertificates(id int32, samples []sample, now time.Time) {
	type group struct {
		expiry    int64
		authority bool
	}
	var groups []group
	stores := map[group][]string{}
	for _, s := range samples {
		g := group{expiry: int64(s.value), authority: strings.Contains(s.labels, `store="truststore"`)}
		if stores[g] == nil {
			groups = append(groups, g)
		}
		stores[g] = append(stores[g], s.labels)
	}
	for _, g := range groups {
		notice := certificateNotice
		action := "Replace the key store's file, for example with barnabas secure renew; the node loads it without a restart."
		if g.authority {
			notice = authorityNotice
			action = "It is an authority in the trust store. Remove it if no certificate depends on it. Otherwise replace it, for example with barnabas secure change-authority."
		}
		severity := Note
		verb := "expires"
		expiry := time.Unix(g.expiry, 0).UTC()
		switch left := expiry.Sub(now); {
		case left < 0:
			severity = Critical
			verb = "expired"
		case left < certificateWarning:
			severity = Warning
		case left >= notice:
			continue
		}
		e.addAbout(e.ofNode(id), severity, fmt.Sprintf("Node %d: a certificate %s on %s.", id, verb, expiry.Format(time.DateOnly)), action, stores[g]...)
	}
}

func (e *exam) adminSetting(key string) string { return fmt.Sprintf(e.AdminSetting, key) }

// adminAddress returns where this machine reaches a node's admin listener.
func adminAddress(listener, nodeHost string) (string, error) {
	host, port, err := net.SplitHostPort(listener)
	if err != nil {
		return "", errors.New("it is turned off")
	}
	if ip, _ := netip.ParseAddr(host); host == "" || ip.IsUnspecified() {
		host = nodeHost
	}
	return net.JoinHostPort(host, port), nil
}

// isThisMachine reports whether a host has an address of this machine.
func isThisMachine(ctx context.Context, host string) bool {
	resolved, _ := net.DefaultResolver.LookupIP(ctx, "ip", host) // no address is not this machine
	own, _ := net.InterfaceAddrs()
	return slices.ContainsFunc(resolved, net.IP.IsLoopback) || slices.ContainsFunc(own, func(a net.Addr) bool {
		network, ok := a.(*net.IPNet)
		return ok && slices.ContainsFunc(resolved, network.IP.Equal)
	})
}

// scrape returns the metrics of a node, by name.
func (e *exam) scrape(ctx context.Context, id int32, listener string) (map[string][]sample, error) {
	ctx, cancel := context.WithTimeout(ctx, e.Timeout)
	defer cancel()
	address, err := adminAddress(listener, e.nodes[id].host)
	if err != nil {
		return nil, err
	}
	target := url.URL{Scheme: "http", Host: address, Path: "/metrics"}
	var options httpclient.Options
	if isLoopback(target.Hostname()) && !isThisMachine(ctx, e.nodes[id].host) {
		return nil, fmt.Errorf("it is bound to %s on %s", listener, e.nodes[id].host)
	}
	if e.AdminTLS != nil {
		options.TLS = e.AdminTLS(target.Hostname())
		target.Scheme = "https"
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, target.String(), nil)
	if err != nil {
		return nil, err
	}
	if user, password, ok := strings.Cut(e.AdminLogin, ":"); ok {
		req.SetBasicAuth(user, password)
	} else if e.AdminAuthorization != "" {
		req.Header.Set("Authorization", e.AdminAuthorization)
	}
	resp, err := httpclient.New(options).Transport.RoundTrip(req)
	if _, ok := errors.AsType[tls.RecordHeaderError](err); ok {
		return nil, fmt.Errorf("%s does not use HTTPS; remove %s", address, e.adminSetting("ssl.*"))
	}
	if rejected, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		if invalid, ok := errors.AsType[x509.CertificateInvalidError](err); ok && invalid.Reason == x509.Expired {
			return nil, fmt.Errorf("%s has a certificate or an authority that is not valid now (%w); see barnabas secure renew", address, invalid)
		}
		return nil, fmt.Errorf("%s has a certificate that this client rejects (%w); it must name this host, and %s must have its authority", address, rejected.Err, e.adminSetting("ssl.truststore.location"))
	}
	if err != nil {
		return nil, err
	}
	samples, err := parseMetrics(io.LimitReader(resp.Body, maxMetricsBytes))
	if err := cmp.Or(err, resp.Body.Close()); err != nil {
		return nil, err
	}
	switch {
	case resp.StatusCode == http.StatusBadRequest && e.AdminTLS == nil:
		return nil, fmt.Errorf("%s expects HTTPS; set %s, as admin-http.properties of barnabas secure does", address, e.adminSetting("ssl.truststore.location"))
	case resp.StatusCode == http.StatusUnauthorized:
		return nil, fmt.Errorf("%s needs a valid login; set %s", address, e.adminSetting("basic.auth.user.info"))
	case resp.StatusCode != http.StatusOK:
		return nil, fmt.Errorf("%s responds with status %d", address, resp.StatusCode)
	}
	info := samples[nodeInfoMetric]
	if len(info) != 1 || !strings.Contains(info[0].labels, fmt.Sprintf(`node_id="%d"`, id)) || !strings.Contains(info[0].labels, strconv.Quote(e.state.ClusterID)) {
		return nil, fmt.Errorf("from here, %s leads to another node", address)
	}
	return samples, nil
}

const nodeInfoMetric = "barnabas_node_info"

// parseMetrics keeps the samples of Prometheus's text format that a check uses.
func parseMetrics(text io.Reader) (map[string][]sample, error) {
	samples := map[string][]sample{nodeInfoMetric: nil, certificateMetric: nil, damagedOffsetMetric: nil, strayMetric: nil, uploadLagMetric: nil,
		unuploadedMetric: nil, unuploadedAgeMetric: nil, topicUnuploadedAgeMetric: nil, descriptorLimitMetric: nil}
	for _, rule := range metricRules() {
		samples[rule.name] = nil
	}
	lines := bufio.NewScanner(text)
	lines.Buffer(nil, 1<<20)
	for lines.Scan() {
		line := lines.Text()
		nameEnd := strings.IndexAny(line, "{ ")
		valueStart := strings.LastIndexByte(line, ' ')
		if valueStart < 0 {
			continue
		}
		list, wanted := samples[line[:nameEnd]]
		if value, err := strconv.ParseFloat(line[valueStart+1:], 64); wanted && err == nil {
			samples[line[:nameEnd]] = append(list, sample{labels: line[nameEnd:valueStart], value: value})
		}
	}
	return samples, lines.Err()
}
