# summary.awk summary.tsv results.md - prints the table of README.md. run.sh calls it.

# The nanoseconds for one operation, from a cell that ends in a time or a rate. 0 if it has neither.
function cost(text,    word, n)
{
    n = split(text, word, " ")
    if (word[n] ~ /^[1-9][0-9.]*\/s$/)
        return 1e9 / word[n]
    return word[n - 1] * unit[word[n]]
}

function verdict(theirs, ours)
{
    if (!theirs || !ours)
        return "not measured"
    if (theirs >= 1.1 * ours)
        return sprintf("%.1f times as fast", theirs / ours)
    if (ours >= 1.1 * theirs)
        return sprintf("**%.1f times as slow**", ours / theirs)
    return "a tie"
}

BEGIN { FS = "\t"; unit["ns"] = 1; unit["us"] = 1e3; unit["ms"] = 1e6; unit["s"] = 1e9 }
/^#/ { next }
NR == FNR { title[++n_rows] = $1; pattern[n_rows] = $2; next }
/^[|]/ {
    for (i = 1; i <= n_rows; i++)
        if (!(i in row) && $0 ~ pattern[i])
            row[i] = $0
}
END {
    print "\n| Task | Alternative | liblambdainvoke | Result |\n| --- | --- | --- | --- |"
    for (i = 1; i <= n_rows; i++) {
        split(row[i], cell, / *[|] */)
        print "| " title[i] " | " cell[4] " | " cell[5] " | " verdict(cost(cell[4]), cost(cell[5])) " |"
    }
}
