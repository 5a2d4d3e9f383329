package kafka

// HeartbeatClientPrefix starts the client id in the heartbeats of a broker that keeps a lease and takes part in
// handovers. The broker's id follows it.
const HeartbeatClientPrefix = "barnabas-heartbeat-lease-"

// NoLeaderAcksClientPrefix takes the place of HeartbeatClientPrefix until the broker has taken a write with acks=1
// for a replicated partition. Any in-sync replica can replace such a broker without a loss.
const NoLeaderAcksClientPrefix = HeartbeatClientPrefix + "no-acks1-"

// OutageCheckClientID is the client id of the Metadata requests by which a leader asks another broker whether it has
// an active controller. A Barnabas broker that has none responds with the controller id -1.
const OutageCheckClientID = "barnabas-outage-check"

// EssentialVoters returns the voters without any one of which the quorum has no majority.
//
// When the node of such a voter goes down, a leader that it follows reaches neither that follower nor a controller.
// So a leader does not wait for it to acknowledge acks=1, and in turn it does not replace early a silent leader
// that takes such writes.
func EssentialVoters(voters []BrokerID) []BrokerID {
	if len(voters) > 2 {
		return nil
	}
	return voters
}
