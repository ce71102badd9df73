package odradek

import "time"

// Disconnect specifies when a fault closes the connection.
type Disconnect string

// The connection is closed before or after the broker processes the request.
const (
	DisconnectBefore Disconnect = "before"
	DisconnectAfter  Disconnect = "after"
)

// Fault describes a fault. At least one of Error, Disconnect and Delay is required.
type Fault struct {
	// Error is a Kafka error name, such as NOT_LEADER_OR_FOLLOWER.
	Error      string        `json:"error,omitempty"`
	Disconnect Disconnect    `json:"disconnect,omitempty"`
	Delay      time.Duration `json:"-"`
	// Times is the number of requests to affect. The default is 1.
	Times int `json:"times,omitempty"`
	// Topic and ClientID restrict the fault to matching requests.
	Topic    string `json:"topic,omitempty"`
	ClientID string `json:"clientId,omitempty"`
}

// PendingFault is a fault injected by [Broker.FailNext].
type PendingFault struct {
	process *process
	id      int
}

// FailNext injects a fault into the next requests of an API such as "Produce".
func (b *Broker) FailNext(api string, fault Fault) (*PendingFault, error) {
	params := struct {
		Fault
		API     string `json:"api"`
		DelayMs int64  `json:"delayMs"`
	}{fault, api, fault.Delay.Milliseconds()}
	var result struct{ FaultID int }
	if err := b.process.call("failNext", params, &result); err != nil {
		return nil, err
	}
	return &PendingFault{b.process, result.FaultID}, nil
}

// ClearFaults cancels all pending faults.
func (b *Broker) ClearFaults() error {
	return b.process.call("clearFaults", nil, nil)
}

// Struck returns the number of requests affected so far.
func (f *PendingFault) Struck() (int, error) {
	var result struct{ Struck int }
	err := f.process.call("faultStatus", object{"faultId": f.id}, &result)
	return result.Struck, err
}

// Clear cancels the fault.
func (f *PendingFault) Clear() error {
	return f.process.call("clearFault", object{"faultId": f.id}, nil)
}
