package result

// KindFairnessReport is the kind of the saved form of a Fairness.
const KindFairnessReport = "FairnessReport"

// Fairness describes how API Priority and Fairness divides an API server's concurrency between clients.
type Fairness struct {
	APIVersion string `json:"apiVersion"`
	Kind       string `json:"kind"`
	// Concurrency limit of one API server.
	Seats  Figure          `json:"seats"`
	Askers []Asker         `json:"askers"`
	Levels []PriorityLevel `json:"levels"` // priority levels, sorted by name
	// The list requests of a starting istiod pod, most expensive first.
	Relist []ListCost `json:"relist"`
	// Priority levels that served mesh-audit's requests, if a cluster was read.
	Used []APILevel `json:"used,omitempty"`
	Gaps []Gap      `json:"gaps"`
	// The kubeconfig context, if a live cluster was read.
	Context string `json:"context,omitempty"`
	// The settings that --set-mesh and --set-env simulate, as those flags.
	Simulated []string `json:"simulated,omitempty"`
}

// Asker is a client of the API server.
type Asker struct {
	Name     string    `json:"name"` // description of the client, such as "istiod of revision default" or "you"
	User     APIUser   `json:"user"`
	Assumed  string    `json:"assumed,omitempty"` // assumptions about the client's identity
	Requests []Request `json:"requests"`
}

// Request is a set of requests that the API server classifies the same way.
type Request struct {
	Kinds         []string `json:"kinds"` // types of request, such as "lists" or "watches"
	FlowSchema    string   `json:"flowSchema"`
	PriorityLevel string   `json:"priorityLevel"`
}

// PriorityLevel describes one priority level.
type PriorityLevel struct {
	Name    string `json:"name"`
	Assumed bool   `json:"assumed"` // true for a Kubernetes default that is not in the input
	Exempt  bool   `json:"exempt"`  // true if requests at this priority level are never queued
	Shares  int    `json:"shares"`
	Seats   int    `json:"seats"` // nominal seats on one API server
	// Seats that remain when this priority level lends as many as it can to other levels.
	Least int `json:"leastSeats"`
	Most  int `json:"mostSeats"`
	// Number of queues; 0 if requests above the concurrency limit are rejected immediately.
	Queues      int `json:"queues"`
	QueueLength int `json:"queueLength"`
	HandSize    int `json:"handSize"` // queues that one flow may wait in
	// FlowSchemas that use this level, in matching order.
	FlowSchemas []string `json:"flowSchemas"`
}

// ListCost is the cost of listing all objects of one resource.
type ListCost struct {
	Resource string `json:"resource"`
	// The priority level that serves this LIST request for the first istiod revision in the report.
	PriorityLevel string `json:"priorityLevel"`
	Objects       int    `json:"objects"`
	Bytes         int64  `json:"bytes"` // response size; 0 if unknown
	// Seats (units of API concurrency) that the request uses on Kubernetes 1.33 and earlier; 0 if unknown.
	ByCount int `json:"seatsByCount"`
	BySize  int `json:"seatsBySize"`
}
