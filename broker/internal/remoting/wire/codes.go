package wire

// The codes of the requests that clients send.
const (
	Send               = 10
	Pull               = 11
	QueryMessage       = 12
	QueryOffset        = 14
	UpdateOffset       = 15
	UpdateTopic        = 17
	GetRuntimeInfo     = 28
	SearchOffset       = 29
	GetMaxOffset       = 30
	GetMinOffset       = 31
	GetEarliestTime    = 32
	ViewMessage        = 33
	Heartbeat          = 34
	Unregister         = 35
	SendBack           = 36
	EndTransaction     = 37
	GetConsumerList    = 38
	LockQueues         = 41
	UnlockQueues       = 42
	CheckClientConfig  = 46
	PutKeyValue        = 100
	GetKeyValue        = 101
	GetRoute           = 105
	GetClusterInfo     = 106
	UpdateGroup        = 200
	GetTopicStats      = 202
	GetConnections     = 203
	GetTopicList       = 206
	GetConsumeStats    = 208
	DeleteTopic        = 215
	DeleteTopicRoute   = 216
	ResetOffset        = 222
	QueryGroupsOfTopic = 300
	SendV2             = 310 // like Send, with a letter as the name of each field
	SendBatch          = 320
	GetTopicConfig     = 351
	LitePull           = 361
)

// The codes of the requests that the server sends.
const (
	CheckTransaction = 39
	ConsumersChanged = 40
)

// The codes of responses.
const (
	Success               = 0
	SystemError           = 1
	SystemBusy            = 2
	NotSupported          = 3
	MessageIllegal        = 13
	ServiceNotAvailable   = 14
	NoPermission          = 16
	TopicNotExist         = 17
	PullNotFound          = 19
	PullRetryImmediately  = 20
	PullOffsetMoved       = 21
	QueryNotFound         = 22
	SubscriptionIllegal   = 23
	SubscriptionNotLatest = 25
	GroupNotExist         = 26
	ConsumerNotOnline     = 206
)

// The bits of a message's field sysFlag. TransactionCommit and TransactionRollback are also the decisions of producers.
const (
	Compressed          = 1
	TransactionPrepared = 1 << 2
	TransactionCommit   = 2 << 2
	TransactionRollback = 3 << 2
	TransactionMask     = 3 << 2

	bornHostV6  = 1 << 4
	storeHostV6 = 1 << 5
)

// The bits of a pull's field sysFlag.
const (
	PullCommits         = 1
	PullWaits           = 2
	PullHasSubscription = 4
)

// The bits of a topic's permission.
const (
	PermissionWrite = 2
	PermissionRead  = 4
)
