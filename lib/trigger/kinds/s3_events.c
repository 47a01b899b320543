/* s3_events.c - the 35 event types of S3 notifications, their families, and what the events of each carry (TRG-28, 29). */
#include "trigger/kinds/kinds.h"

const char lii_s3_choices[] =
    "s3:ReducedRedundancyLostObject|s3:ObjectCreated:*|s3:ObjectCreated:Put|s3:ObjectCreated:Post|s3:ObjectCreated:Copy|"
    "s3:ObjectCreated:CompleteMultipartUpload|s3:ObjectRemoved:*|s3:ObjectRemoved:Delete|"
    "s3:ObjectRemoved:DeleteMarkerCreated|s3:ObjectRestore:*|s3:ObjectRestore:Post|s3:ObjectRestore:Completed|"
    "s3:ObjectRestore:Delete|s3:Replication:*|s3:Replication:OperationFailedReplication|"
    "s3:Replication:OperationNotTracked|s3:Replication:OperationMissedThreshold|"
    "s3:Replication:OperationReplicatedAfterThreshold|s3:LifecycleTransition|s3:LifecycleExpiration:*|"
    "s3:LifecycleExpiration:Delete|s3:LifecycleExpiration:DeleteMarkerCreated|s3:IntelligentTiering|s3:ObjectAcl:Put|"
    "s3:ObjectTagging:*|s3:ObjectTagging:Put|s3:ObjectTagging:Delete|s3:ObjectAnnotation:*|s3:ObjectAnnotation:Put|"
    "s3:ObjectAnnotation:Delete|s3:ObjectRetention:Put|s3:MultipartUpload:*|s3:MultipartUpload:PartUploaded|"
    "s3:MultipartUpload:PartCopied|s3:MultipartUpload:Aborted";

/* What the object of an event has by family. TRG-36 has size and eTag of created and restored objects only; what AWS publishes of
 * objects that are replicated or moved has them, too, and readers want them (Powertools). The first prefix that fits counts. */
static const struct family {
    char prefix[36];
    uint32_t parts;
} families[] = {
    { "ObjectCreated:", LII_S3_HAS_SIZE | LII_S3_HAS_ETAG | LII_S3_HAS_SEQUENCER },
    { "ObjectRemoved:DeleteMarkerCreated", LII_S3_HAS_ETAG | LII_S3_HAS_SEQUENCER },
    { "ObjectRemoved:", LII_S3_HAS_SEQUENCER },
    { "ObjectRestore:", LII_S3_HAS_SIZE | LII_S3_HAS_ETAG },
    { "Replication:", LII_S3_HAS_SIZE | LII_S3_HAS_ETAG },
    { "LifecycleTransition", LII_S3_HAS_SIZE | LII_S3_HAS_ETAG },
    { "IntelligentTiering", LII_S3_HAS_SIZE | LII_S3_HAS_ETAG },
    { "Object", LII_S3_HAS_ETAG },               /* its tags, its ACL, its annotations, its retention */
    { "", 0 },
};

/* The next type of the list, whose place is its bit; len 0 at the end. */
static li_slice next_type(const char **p)
{
    li_slice type = lii_piece(*p, strcspn(*p, "|"));

    *p += type.len + ((*p)[type.len] == '|');
    return type;
}

static int is_wildcard(li_slice type)
{
    return type.ptr[type.len - 1] == '*';
}

int lii_s3_event_find(li_slice name, uint64_t *mask)
{
    const char *p = lii_s3_choices;
    uint64_t bit = 1;
    li_slice type;
    int found = 0;

    *mask = 0;
    for (; (type = next_type(&p)).len > 0; bit <<= 1) {
        if (lii_slice_equal(name, type))
            found = 1;
        else if (name.len == 0 || !is_wildcard(name) || !lii_starts_with(type, lii_piece(name.ptr, name.len - 1)))
            continue;
        *mask |= bit;
    }
    return found ? 0 : -1;
}

int lii_s3_event_named(li_slice name, uint64_t *mask)
{
    const char *p = lii_s3_choices;
    uint64_t bit = 1, family_bit = 0;
    li_slice type;

    if (name.len == 0 || is_wildcard(name))
        return -2;
    for (; (type = next_type(&p)).len > 0; bit <<= 1) {
        type = lii_piece(type.ptr + 3, type.len - 3);
        if (lii_slice_equal(name, type)) {
            *mask = bit;
            return 0;
        }
        if (is_wildcard(type) && name.len >= type.len && lii_starts_with(name, lii_piece(type.ptr, type.len - 1)))
            family_bit = bit;
    }
    *mask = family_bit;
    return family_bit ? -1 : -2;
}

uint32_t lii_s3_event_parts(li_slice name)
{
    const struct family *f = families;

    while (!lii_starts_with(name, li_z(f->prefix)))
        f++;
    return f->parts;
}
