package sharestore

import (
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/sharestate"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// place identifies a key in a response, which is about one group.
type place struct {
	topic     kafka.UUID
	partition int32
}

type result struct {
	state sharestate.State
	err   sharestate.Error
}

// completeCalls ends the attempts of one request.
func completeCalls(batch []*call, resp kmsg.Response, err error) {
	if err != nil {
		for _, c := range batch {
			c.unanswered("The request to the share coordinator failed: " + err.Error())
		}
		return
	}
	results := resultsOf(resp)
	for _, c := range batch {
		switch r, found := results[place{topic: c.Key.TopicID, partition: c.Key.Partition}]; {
		case !found:
			c.unavailable("The response of the share coordinator omits the partition.")
		case r.err.Code != kafka.ErrNone:
			c.finish(sharestate.State{}, r.err)
		default:
			c.finish(r.state, sharestate.Error{})
		}
	}
}

func resultsOf(response kmsg.Response) map[place]result {
	results := map[place]result{}
	switch resp := response.(type) {
	case *kmsg.InitializeShareGroupStateResponse:
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				results[place{topic: t.TopicID, partition: p.Partition}] = result{err: errorOf(p.ErrorCode, p.ErrorMessage)}
			}
		}
	case *kmsg.ReadShareGroupStateResponse:
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				results[place{topic: t.TopicID, partition: p.Partition}] = result{state: readState(&p), err: errorOf(p.ErrorCode, p.ErrorMessage)}
			}
		}
	case *kmsg.WriteShareGroupStateResponse:
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				results[place{topic: t.TopicID, partition: p.Partition}] = result{err: errorOf(p.ErrorCode, p.ErrorMessage)}
			}
		}
	case *kmsg.ReadShareGroupStateSummaryResponse:
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				results[place{topic: t.TopicID, partition: p.Partition}] = result{state: summaryState(&p), err: errorOf(p.ErrorCode, p.ErrorMessage)}
			}
		}
	case *kmsg.DeleteShareGroupStateResponse:
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				results[place{topic: t.TopicID, partition: p.Partition}] = result{err: errorOf(p.ErrorCode, p.ErrorMessage)}
			}
		}
	}
	return results
}

func errorOf(code int16, message *string) sharestate.Error {
	err := sharestate.Error{Code: kafka.ErrorCode(code)}
	if message != nil {
		err.Message = *message
	}
	return err
}

func readState(p *kmsg.ReadShareGroupStateResponseTopicPartition) sharestate.State {
	state := sharestate.State{StateEpoch: p.StateEpoch, Start: kafka.Offset(p.StartOffset)}
	for _, b := range p.StateBatches {
		state.Batches = append(state.Batches, sharestate.Batch{
			First: kafka.Offset(b.FirstOffset), Last: kafka.Offset(b.LastOffset), State: sharestate.Delivery(b.DeliveryState), Count: b.DeliveryCount,
		})
	}
	return state
}

func summaryState(p *kmsg.ReadShareGroupStateSummaryResponseTopicPartition) sharestate.State {
	return sharestate.State{
		StateEpoch: p.StateEpoch, LeaderEpoch: kafka.LeaderEpoch(p.LeaderEpoch),
		Start: kafka.Offset(p.StartOffset), Complete: p.DeliveryCompleteCount,
	}
}
