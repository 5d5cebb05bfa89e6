package values

import (
	"time"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/penstockio/penstock/connectors/internal/relational/types"
)

// Temporal types have three generations of formats. The oldest have no fractions and are little-endian. MariaDB 5.3
// added big-endian formats with fractions, under the same type numbers. MySQL 5.6 added those that both use today.

// timeLimit is just above the longest TIME.
const timeLimit = 839 * time.Hour

var dateReaders = map[byte]func(raw []byte, digits int) types.DateTime{
	mysql.MYSQL_TYPE_DATE:       readDate,
	mysql.MYSQL_TYPE_NEWDATE:    readDate,
	mysql.MYSQL_TYPE_DATETIME:   readOldDatetime,
	mysql.MYSQL_TYPE_DATETIME2:  readDatetime,
	mysql.MYSQL_TYPE_TIMESTAMP:  readOldTimestamp,
	mysql.MYSQL_TYPE_TIMESTAMP2: readTimestamp,
}

var timeReaders = map[byte]func(raw []byte, digits int) time.Duration{
	mysql.MYSQL_TYPE_TIME:  readOldTime,
	mysql.MYSQL_TYPE_TIME2: readTime,
}

func (c *column) decodeStoredYear(dst, raw []byte) ([]byte, error) {
	return c.appendYear(dst, storedYear(raw)), nil
}

func storedYear(raw []byte) int {
	if raw[0] == 0 {
		return 0
	}
	return 1900 + int(raw[0])
}

// readDate reads 15 bits for the year, 4 for the month and 5 for the day.
func readDate(raw []byte, _ int) types.DateTime {
	n := int(littleEndian(raw))
	return types.DateTime{Year: n >> 9, Month: n >> 5 & 15, Day: n & 31}
}

// readDatetime reads a sign bit, 22 bits for the date, 17 for the clock, and the fraction.
func readDatetime(raw []byte, _ int) types.DateTime {
	return unpackDatetime(bigEndian(raw[:5])^1<<39, readFraction(raw[5:]))
}

func unpackDatetime(n uint64, fraction time.Duration) types.DateTime {
	return unpackDate(n>>17, unpackClock(n&(1<<17-1))+fraction)
}

// unpackDate takes apart (year*13 + month)*32 + day.
func unpackDate(n uint64, clock time.Duration) types.DateTime {
	return types.DateTime{
		Year:  int(n / 32 / 13),
		Month: int(n / 32 % 13),
		Day:   int(n % 32),
		Clock: clock,
	}
}

// unpackClock takes apart the hours, 6 bits for the minutes and 6 for the seconds.
func unpackClock(n uint64) time.Duration {
	return clockOf(n>>12, n>>6&63, n&63)
}

func clockOf(hours, minutes, seconds uint64) time.Duration {
	return time.Duration(hours*3600+minutes*60+seconds) * time.Second
}

// readFraction reads a fraction of a second that has a byte for every two digits.
func readFraction(raw []byte) time.Duration {
	return time.Duration(bigEndian(raw)) * fractionUnit(2*len(raw))
}

// fractionUnit returns what the last of the digits after the point counts.
func fractionUnit(digits int) time.Duration {
	return time.Duration(powersOfTen[9-min(max(digits, 0), maxTimeDigits)])
}

func readTimestamp(raw []byte, _ int) types.DateTime {
	return timestampOf(bigEndian(raw[:4]), readFraction(raw[4:]))
}

// timestampOf converts a time since the epoch. The epoch itself stands for the zero date.
func timestampOf(seconds uint64, fraction time.Duration) types.DateTime {
	if seconds == 0 && fraction == 0 {
		return types.DateTime{}
	}
	return types.DateTimeOf(time.Unix(int64(seconds), int64(fraction)))
}

// readTime reads three bytes for the clock, and the fraction. Together they are a signed number whose first bit is
// inverted.
func readTime(raw []byte, _ int) time.Duration {
	n := int64(bigEndian(raw)) - 1<<(8*len(raw)-1)
	return unpackTime(n, len(raw)-3)
}

func unpackTime(n int64, fractionSize int) time.Duration {
	sign, magnitude := splitSign(n)
	fraction := time.Duration(magnitude&(1<<(8*fractionSize)-1)) * fractionUnit(2*fractionSize)
	return sign * (unpackClock(magnitude>>(8*fractionSize)) + fraction)
}

func splitSign(n int64) (sign time.Duration, magnitude uint64) {
	if n < 0 {
		return -1, uint64(-n)
	}
	return 1, uint64(n)
}

// readOldDatetime reads the number YYYYMMDDhhmmss, or with fractions a count of units in years of 13*32 days.
func readOldDatetime(raw []byte, digits int) types.DateTime {
	if digits > 0 {
		n, unit := bigEndian(raw), fractionUnit(digits)
		unitsPerDay := uint64(24 * time.Hour / unit)
		return unpackDate(n/unitsPerDay, time.Duration(n%unitsPerDay)*unit)
	}

	n := littleEndian(raw)
	return types.DateTime{
		Year:  int(n / 1e10),
		Month: int(n / 1e8 % 100),
		Day:   int(n / 1e6 % 100),
		Clock: clockOf(n/1e4%100, n/100%100, n%100),
	}
}

func readOldTimestamp(raw []byte, digits int) types.DateTime {
	if digits > 0 {
		return timestampOf(bigEndian(raw[:4]), time.Duration(bigEndian(raw[4:]))*fractionUnit(digits))
	}
	return timestampOf(littleEndian(raw), 0)
}

// readOldTime reads the number hhmmss, or with fractions a count of units since -timeLimit.
func readOldTime(raw []byte, digits int) time.Duration {
	if digits > 0 {
		return time.Duration(bigEndian(raw))*fractionUnit(digits) - timeLimit
	}

	sign, n := splitSign(signedLittleEndian(raw))
	return sign * clockOf(n/1e4, n/100%100, n%100)
}
