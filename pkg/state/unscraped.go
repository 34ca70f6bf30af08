package state

// KindUnscraped is the kind of the records that aggregators keep of targets that are not scraped, and of nodes that
// are down. It is no kind of Kubernetes, so [Kinds] omits it.
const KindUnscraped Kind = "Unscraped"

// An Unscraped describes a target that is not scraped, or a node that is down, until its record ends. The labels of
// its [Object] are those of the target. That object also has an empty Resource, without which aggregators of ddd9cfb
// would reject the log.
type Unscraped struct {
	Node string `json:"node,omitempty"`
	// Since may precede the record. It is the time since which the target has existed, or has been refused.
	Since int64 `json:"since"`
	// Down is set if the record is about the node. The other fields are then empty.
	Down bool `json:"down,omitempty"`
	// Instance is set if the record is only about the addition or removal of a target, at the time Since. It is a value of
	// targets.Instance. Such a record has no labels, and of the fields below only Removed, Moved and Interval.
	Instance uint64 `json:"instance,omitempty,string"`
	Removed  bool   `json:"removed,omitempty"`
	// Moved is set if the removed target was assigned to another node.
	Moved bool `json:"moved,omitempty"`

	// FirstScrape is the time by which a running agent would have scraped the target.
	FirstScrape int64 `json:"firstScrape,omitempty"`
	// Interval is in seconds. Fixed is a value of targets.Fixed.
	Interval int64  `json:"interval,omitempty"`
	Fixed    string `json:"fixed,omitempty"`
	// Refused is set if the target is in no agent's list. Otherwise it was scraped whenever its node had an agent.
	Refused bool `json:"refused,omitempty"`
	// Remote is set if the target was only assigned to the node, and so is not down with it.
	Remote bool `json:"remote,omitempty"`
	// Guessed is set if its monitor is refused or could not be listed. Aggregators of 9bb9f453 ignore it, and so report more.
	Guessed bool `json:"guessed,omitempty"`
	// Until is set if the record describes only a time before its own beginning. It is the end of that time.
	Until int64 `json:"until,omitempty"`
	// Why is a clause for users.
	Why string `json:"why,omitempty"`
}
