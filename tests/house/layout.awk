# layout.awk - lists the members and constants of the preprocessed public headers for layout.sh. The headers write every struct as
# `typedef struct NAME { MEMBER; ... } NAME;` and every constant in an `enum { NAME = VALUE, ... };`.

function constants(body,    part, n, i)
{
    n = split(body, part, ",")
    for (i = 1; i <= n; i++)
        if (match(part[i] " ", /LI_[A-Z0-9_]*[A-Z0-9] /))    # one that ends in _ counts the others
            print "CONSTANT(" substr(part[i], RSTART, RLENGTH - 1) ")"
}

function members(name, body,    part, n, i)
{
    n = split(body, part, ";")
    for (i = 1; i < n; i++) {
        if (match(part[i], /\(\*[a-z0-9_]+\)/))          # a pointer to a function
            part[i] = substr(part[i], RSTART + 2, RLENGTH - 3)
        sub(/\[.*/, "", part[i])
        sub(/.*[ *]/, "", part[i])
        if (part[i] != "reserved")                       # it may get a meaning, and a name
            print "MEMBER(" name ", " part[i] ")"
    }
    # A struct can grow only if it begins with its size, and callers do not lay it out in arrays.
    if (body !~ /^ *size_t size;/ || name ~ /^li_(event_request|local_message|source_lane)$/)
        print "SIZE(" name ")"
}

{ text = text " " $0 }

END {
    while (match(text, /(typedef struct li_[a-z0-9_]+|enum) *\{[^}]*\}/)) {
        found = substr(text, RSTART, RLENGTH - 1) " "
        text = substr(text, RSTART + RLENGTH)
        body = found
        sub(/^[^{]*\{/, "", body)
        split(found, word, " ")
        if (word[1] == "enum")
            constants(body)
        else
            members(word[3], body)
    }
}
