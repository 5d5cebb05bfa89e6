package source

import (
	"errors"

	"go.mongodb.org/mongo-driver/v2/bson"
)

// penstock copy reads each collection once, and opens no change stream. So it needs neither a replica set nor a privilege beside
// find. To the driver, it is a server whose clock stands at copyTime, and whose stream has no events.

var copyTime = bson.Timestamp{T: 1, I: 1}

func (s *settings) isCopy() bool { return s.Copy != "" }

var (
	errNoSnapshot = errors.New("MongoDB keeps no snapshot for as long as a copy may take. Leave out --consistent, and stop the " +
		"writers or use penstock sync --once")
	errReplacedInCopy = errors.New("the collection was dropped or replaced during the copy. Run the copy again")
)
