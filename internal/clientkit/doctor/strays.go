package doctor

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"barnabas/client"
	"barnabas/internal/base/sorting"
	"barnabas/internal/clientkit/balance"
)

const (
	strayMetric = "barnabas_log_stray_bytes"
	// uncutTopic is the length up to which the name of a stray always has the whole topic.
	uncutTopic = 204
	// strayProcedure names the manual's steps.
	strayProcedure = `barnabas manual operate/disks#put-a-stray-back`
)

// stray is the stray directories of one partition in one log directory.
type stray struct {
	client.TopicPartition
	broker int32
	dir    string
	bytes  int64
}

func (s stray) String() string {
	return fmt.Sprintf("broker %d has %s in %s/%s.*-stray", s.broker, balance.FormatBytes(s.bytes), s.dir, s.TopicPartition)
}

func (s stray) belongsTo(tp client.TopicPartition) bool {
	return s.Partition == tp.Partition && (s.Topic == tp.Topic || (len(s.Topic) > uncutTopic && strings.HasPrefix(tp.Topic, s.Topic)))
}

// parseStrays returns the strays among the metrics of a broker.
func parseStrays(broker int32, samples map[string][]sample) (strays []stray) {
	labels := regexp.MustCompile(`^\{dir="(.*)",partition="(\d{1,9})",topic="([^"]+)"}$`)
	unescape := strings.NewReplacer(`\\`, `\`, `\"`, `"`, `\n`, "\n")
	for _, s := range samples[strayMetric] {
		m := labels.FindStringSubmatch(s.labels)
		if m == nil {
			continue
		}
		number, _ := strconv.ParseInt(m[2], 10, 32) // at most nine digits
		tp := client.TopicPartition{Topic: m[3], Partition: int32(number)}
		strays = append(strays, stray{TopicPartition: tp, broker: broker, dir: unescape.Replace(m[1]), bytes: int64(s.value)})
	}
	return strays
}

// judgeStrays reports the strays of a node.
func (e *exam) judgeStrays(id int32, samples map[string][]sample) {
	var found []string
	for _, s := range parseStrays(id, samples) {
		found = append(found, fmt.Sprintf("%s (%s)", s.TopicPartition, s))
	}
	sorting.Sort(found)
	e.addAffected(Warning, affected{Subjects: ofBroker(id), texts: found}, fmt.Sprintf("Node %d: Partitions with a stray directory, which is not served and can be the only copy of its records", id),
		"barnabas dump-log --files 'DIRECTORY/*.log' shows its offsets. If the partition lacks its records, produce them again with barnabas restore-records, "+
			"or keep their offsets with barnabas storage put-back, following "+strayProcedure+". Then, or if its topic was deleted on purpose, delete the directory.")
}

// straysByNumber returns the strays of all nodes that were scraped, by partition number.
func (e *exam) straysByNumber() map[int32][]stray {
	byNumber := map[int32][]stray{}
	for _, id := range sorting.Keys(e.scrapes) {
		for _, s := range parseStrays(id, e.scrapes[id].samples) {
			byNumber[s.Partition] = append(byNumber[s.Partition], s)
		}
	}
	return byNumber
}

// describeStrays lists those of the strays that belong to a partition, or returns "".
func describeStrays(tp client.TopicPartition, strays []stray) string {
	var parts []string
	for _, s := range strays {
		if s.belongsTo(tp) {
			parts = append(parts, s.String())
		}
	}
	return strings.Join(parts, ", ")
}

// strayCaution returns what has to precede the advice of an election. It is "" only if every broker
// is known to have reported its strays.
func (e *exam) strayCaution() string {
	for _, b := range e.state.Brokers {
		if e.scrapes[b.ID].samples == nil {
			return "Not every broker could be checked for strays, which an election ignores: first look for directories TOPIC-PARTITION.*-stray in their log.dirs. "
		}
	}
	return ""
}
