package state

import (
	"maps"
	"math"
	"strconv"
)

// ForeverMs stands for "never" in a duration that Apache Kafka cannot turn off. It is 292 years. The largest value would
// overflow when a broker adds it to the current time, and the deadline would then be in the past.
const ForeverMs = "9223372036854"

// minSegmentBytes is the least segment.bytes since Apache Kafka 4.0.
const minSegmentBytes = 1 << 20

// TranslateConfig returns the value of a topic's setting that means in Apache Kafka what a vendor's value means in
// its product. It keeps each value that Apache Kafka accepts, and never makes a topic delete anything earlier.
func TranslateConfig(key, value string) string {
	// A value that is no number counts as NaN, for which no comparison holds.
	number, err := strconv.ParseFloat(value, 64)
	if err != nil {
		number = math.NaN()
	}
	switch {
	case (key == "delete.retention.ms" || key == "segment.ms") && number < 0:
		return ForeverMs
	case key == "retention.ms" && number < -1:
		return "-1"
	case key == "cleanup.policy" && value == "none":
		return ""
	case key == "compression.type" && value == "none":
		return "producer"
	case key == "min.cleanable.dirty.ratio" && number < 0:
		return "0.5"
	case (key == "segment.bytes" || key == "max.message.bytes") && number > math.MaxInt32:
		return strconv.Itoa(math.MaxInt32)
	case key == "segment.bytes" && number < minSegmentBytes:
		return strconv.Itoa(minSegmentBytes)
	}
	return value
}

// Translated returns the topic with TranslateConfig applied to its settings. The points of 0.5 have the vendors' values.
func (t Topic) Translated() Topic {
	t.Configs = translateConfigs(t.Configs)
	t.Inherited = translateConfigs(t.Inherited)
	return t
}

func translateConfigs(configs map[string]string) map[string]string {
	translated := maps.Clone(configs)
	for key, value := range configs {
		translated[key] = TranslateConfig(key, value)
	}
	return translated
}
