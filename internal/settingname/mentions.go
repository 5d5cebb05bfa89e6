package settingname

import "regexp"

// usersText matches what a message repeats of the user's data: a quoted text, a part of a path, or the name of a table
// or column.
const usersText = `"(?:[^"\\\n]|\\.)*"|/[\w.-]+|\b(?:table|column) \w+\.[\w.-]+`

// Mention matches what may be a setting within a sentence, and has the setting as its group. A setting without a dot
// can't be told from a word. It also matches usersText, with an empty group, so that no name within such a text is
// taken for a setting.
var Mention = regexp.MustCompile(usersText + `|\b(?:configuration )?([A-Za-z][\w-]*(?:\.[\w-]+)+)=?`)
