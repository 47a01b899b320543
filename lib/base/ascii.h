/* ascii.h - classes of ASCII characters. Unlike those of ctype.h, they ignore the locale and take any char. */
#ifndef LII_BASE_ASCII_H
#define LII_BASE_ASCII_H

static inline int lii_ascii_is_digit(int c)
{
    return c >= '0' && c <= '9';
}

static inline int lii_ascii_is_lower(int c)
{
    return c >= 'a' && c <= 'z';
}

static inline int lii_ascii_is_letter(int c)
{
    return lii_ascii_is_lower(c) || (c >= 'A' && c <= 'Z');
}

static inline int lii_ascii_is_alnum(int c)
{
    return lii_ascii_is_letter(c) || lii_ascii_is_digit(c);
}

static inline char lii_ascii_to_lower(char c)
{
    if (c >= 'A' && c <= 'Z')
        return (char)(c - 'A' + 'a');
    return c;
}

static inline int lii_ascii_is_blank(int c)
{
    return c == ' ' || c == '\t';
}

#endif
