package quiesce

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/internal/backup/inspect"
)

var now = time.Date(2027, 1, 2, 3, 4, 5, 0, time.UTC)

// logs has the ages of the records of each partition, from the oldest.
type logs struct {
	ages     map[client.TopicPartition][]time.Duration
	requests int
}

func (l *logs) ListOffsets(_ context.Context, spec client.OffsetSpec, partitions ...client.TopicPartition) (map[client.TopicPartition]int64, error) {
	l.requests++
	// An OffsetSpec does not show its time, which is one of those at which the search can halve a span.
	at := now.Add(-historyLength)
	for client.TimestampOffset(at) != spec {
		at = at.Add(historyLength / 256)
	}
	listed := offsets{}
	for _, p := range partitions {
		if i := slices.IndexFunc(l.ages[p], func(age time.Duration) bool { return !now.Add(-age).Before(at) }); i >= 0 {
			listed[p] = int64(i)
		}
	}
	return listed, nil
}

// every returns the ages of records that have a pause between them.
func every(pause, oldest, newest time.Duration) (ages []time.Duration) {
	for age := oldest; age >= newest; age -= pause {
		ages = append(ages, age)
	}
	return ages
}

func TestASilenceMustOutlastTheUsualPauses(t *testing.T) {
	const s = time.Second
	for name, c := range map[string]struct {
		ages, otherPartition []time.Duration
		pause                time.Duration
		pausing              bool
	}{
		"a record every 15 s, 4 s ago":  {ages: every(15*s, 304*s, 4*s), pause: 15 * s, pausing: true},
		"a record every 15 s, 25 s ago": {ages: every(15*s, 325*s, 25*s), pause: 15 * s, pausing: true},
		"a record every 15 s, 35 s ago": {ages: every(15*s, 335*s, 35*s), pause: 15 * s},
		"only two such records":         {ages: []time.Duration{19 * s, 4 * s}, pause: 15 * s, pausing: true},
		"such records in turn":          {ages: every(30*s, 94*s, 4*s), otherPartition: every(30*s, 79*s, 19*s), pause: 15 * s, pausing: true},
		"bursts":                        {ages: slices.Concat(every(s/9, 40*s, 38*s), every(s/9, 23*s, 21*s), every(s/9, 6*s, 4*s)), pause: 15 * s, pausing: true},
		"a job each minute":             {ages: every(60*s, 350*s, 50*s), pause: 60 * s, pausing: true},
		"a slower job":                  {ages: every(100*s, 304*s, 4*s), pause: 100 * s},
		"a busy producer":               {ages: every(s/10, 300*s, 4*s), pause: s},
		"one with an outage":            {ages: slices.Concat(every(s/10, 300*s, 16*s), every(s/10, 9*s, 4*s)), pause: s},
		"steady writes after two gaps":  {ages: slices.Concat([]time.Duration{94 * s, 44 * s}, every(s/2, 14*s, 4*s+s/2)), pause: s},
		"a short burst after a gap":     {ages: slices.Concat([]time.Duration{24 * s}, every(s/2, 9*s, 4*s)), pause: 15 * s, pausing: true},
		"long bursts":                   {ages: slices.Concat(every(s/2, 57*s, 50*s), every(s/2, 35*s, 27*s+s/2), every(s/2, 12*s+s/2, 4*s+s/2)), pause: 15 * s, pausing: true},
		"a single record":               {ages: []time.Duration{4 * s}},
		"old records":                   {ages: every(15*s, 900*s, 300*s)},
		"a record of the future":        {ages: []time.Duration{-time.Hour}},
	} {
		partitions := []client.TopicPartition{{Topic: "t"}, {Topic: "t", Partition: 1}}
		source := &logs{ages: map[client.TopicPartition][]time.Duration{partitions[0]: c.ages, partitions[1]: c.otherPartition}}
		activity, err := ReadActivity(t.Context(), source, partitions, now)
		pause := activity.UsualPause("t")
		pausing := len(activity.Pausing(now)) > 0
		if err != nil || (pause-c.pause).Abs() > s || pausing != c.pausing {
			t.Errorf("%s: the pause is %v, pausing is %t, and the error %v", name, pause, pausing, err)
		}
		if c.pause == s && source.requests > 40 {
			t.Errorf("%s: %d requests", name, source.requests)
		}
	}
}

func TestWatchedWritesKeepTheirPausesAndTheLastTime(t *testing.T) {
	a := Activity{}
	var last time.Time
	for burst := range 3 {
		for i := range 50 {
			last = now.Add(time.Duration(burst)*10*time.Second + time.Duration(i)*20*time.Millisecond)
			a.Add("t", last)
		}
	}
	if pause := a.UsualPause("t"); pause.Round(time.Second) != 9*time.Second || !a.Last("t").Equal(last) {
		t.Errorf("the pause is %v, and the last write at %v", pause, a.Last("t"))
	}
	for i := range 100 {
		a.Add("t", last.Add(time.Duration(i+1)*time.Second))
	}
	if len(a["t"]) != maxTimes || a.IdleTime("t") != MinIdleTime {
		t.Errorf("a producer that has become busy has the times %v", a["t"])
	}
}

func TestASlowProducerShowsBesideABusyOne(t *testing.T) {
	a := Activity{}
	for age := 20 * time.Second; age >= 4*time.Second; age -= time.Second {
		slow := now.Add(-22 * time.Second)
		if age <= 7*time.Second {
			slow = now.Add(-7 * time.Second)
		}
		a.AddProducers([]client.ProducerState{
			{Topic: "t", ProducerID: 1, LastTimestamp: now.Add(-age)},
			{Topic: "t", ProducerID: 2, LastTimestamp: slow},
			{Topic: "t", Partition: 1, ProducerID: 2, LastTimestamp: now.Add(-time.Minute)},
			{Topic: "t", ProducerID: 3, LastTimestamp: now.Add(time.Hour)},
			{Topic: "t", ProducerID: 4, LastTimestamp: now.Add(-time.Hour)},
		}, now.Add(-age))
	}
	const name = "producer 2 in t"
	if got := a.Pausing(now); !slices.Equal(got, []string{name}) || a.UsualPause(name) != 15*time.Second || len(a) != 3 || a.Last("producer 3 in t").After(now) {
		t.Errorf("%q are pausing in %v", got, a)
	}
}

func TestWhatStandsAgainstADenial(t *testing.T) {
	standard := map[string]string{"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer"}
	usual := inspect.Brokers{Described: true, Settings: standard}
	sasl := client.Properties{"security.protocol": "SASL_SSL"}
	for name, c := range map[string]struct {
		brokers            inspect.Brokers
		properties         client.Properties
		unsafe, unreliable bool
	}{
		"nothing":               {brokers: usual, properties: sasl},
		"a certificate":         {brokers: usual, properties: client.Properties{"security.protocol": "ssl", "ssl.keystore.location": "k"}},
		"no login":              {brokers: usual, unreliable: true},
		"TLS without a login":   {brokers: usual, properties: client.Properties{"security.protocol": "SSL"}, unreliable: true},
		"an unused certificate": {brokers: usual, properties: client.Properties{"ssl.keystore.key": "k"}, unreliable: true},
		"another authorizer":    {brokers: inspect.Brokers{Described: true}, properties: sasl, unreliable: true},
		"unreadable brokers":    {properties: sasl, unsafe: true, unreliable: true},
		"allow.everyone":        {brokers: inspect.Brokers{Described: true, Settings: standard, MayAllowIfNoACL: true}, properties: sasl, unsafe: true},
	} {
		if got := supportOf(c.brokers, c.properties); (got.Unsafe != "") != c.unsafe || (got.Unreliable != "") != c.unreliable {
			t.Errorf("%s: got %+v", name, got)
		}
	}
	for _, properties := range []client.Properties{
		{"sasl.mechanism": "AWS_MSK_IAM"},
		{"sasl.mechanism": "OAUTHBEARER", "sasl.login.callback.handler.class": "software.amazon.msk.auth.iam.IAMOAuthBearerLoginCallbackHandler"},
	} {
		if got, err := FindSupport(t.Context(), inspect.NewCluster(nil, nil, properties)); err != nil || !strings.Contains(got.Impossible, "IAM") {
			t.Errorf("%v: got %+v, %v", properties, got, err)
		}
	}
}

func TestTheRemovalCommandQuotesWhatClientsHaveNamed(t *testing.T) {
	got := RemovalCommand([]string{"--command-config", "/my files/c"}, []client.ACL{TopicDenial("a"), GroupDenial("it's $(x)"), TopicDenial("-b")})
	const start = "barnabas acls --command-config '/my files/c' --remove --force --deny-principal 'User:*' --operation "
	if want := start + "Write --topic=a --topic=-b && " + start + `Read --group='it'\''s $(x)'`; got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}
