package client

import (
	"errors"
	"fmt"
	"testing"

	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

func TestNamesThatAreNoTopicsAreForgotten(t *testing.T) {
	node := testnode.Start(t, kafkatest.Topic("a", 1))
	p, err := NewProducer(Properties{"bootstrap.servers": node.Addr()})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = p.Close() }()
	for i := range 10 {
		_, invalid := p.SendSync(t.Context(), ProducerRecord{Topic: fmt.Sprint("no name ", i)})
		_, large := p.SendSync(t.Context(), ProducerRecord{Topic: fmt.Sprint("large", i), Value: make([]byte, 2<<20)})
		_, err := p.SendSync(t.Context(), ProducerRecord{Topic: "a"})
		if !errors.Is(invalid, ErrInvalidTopic) || !errors.Is(large, ErrRecordTooLarge) || err != nil {
			t.Fatal(invalid, large, err)
		}
	}
	for topic := range p.topics.all {
		if topic.name != "a" {
			t.Errorf("%q is kept", topic.name)
		}
	}
}
