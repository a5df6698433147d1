using Quorate.Core;

namespace Quorate.S3.Machine.Index;

/// <summary>Conditions on an object. The default value has none.</summary>
/// <param name="IfMatch">The header's value: an asterisk, or a list of ETags with or without quotes.</param>
/// <param name="IfNoneMatch">The header's value, in the same form.</param>
/// <param name="IfModifiedSince">A time in Unix seconds.</param>
/// <param name="IfUnmodifiedSince">A time in Unix seconds.</param>
/// <param name="IfSize">The size that the object must have.</param>
public readonly record struct Conditions(
    string? IfMatch = null, string? IfNoneMatch = null, long? IfModifiedSince = null, long? IfUnmodifiedSince = null,
    long? IfSize = null)
{
    /// <summary>True if the value of an If-Match or If-None-Match header matches an ETag.</summary>
    public static bool Matches(ReadOnlySpan<char> header, string etag)
    {
        foreach (Range range in header.Split(','))
        {
            ReadOnlySpan<char> one = header[range].Trim(" \t");
            if (one is "*" || one.Trim('"').SequenceEqual(etag)) { return true; }
        }

        return false;
    }

    /// <summary>True if the version meets them. An ETag condition overrides its date (RFC 9110, 13.2.2).</summary>
    public bool AreMetBy(ObjectVersion version)
    {
        long seconds = version.Modified.Wall / 1000;
        bool hasChanged = IfMatch is null ? seconds > IfUnmodifiedSince : !Matches(IfMatch, version.ETag);
        bool isKnown = IfNoneMatch is null ? seconds <= IfModifiedSince : Matches(IfNoneMatch, version.ETag);
        return !hasChanged && !isKnown && (IfSize is null || IfSize == version.Size);
    }

    internal static Conditions Read(ref ByteReader from) => new(
        from.OptionalText(), from.OptionalText(), from.OptionalNumber(), from.OptionalNumber(), from.OptionalNumber());

    /// <summary>Decides whether a write may replace the current version.</summary>
    internal IndexStatus JudgeWrite(ObjectVersion? current)
    {
        if (current is null) { return IfMatch is null ? IndexStatus.Ok : IndexStatus.NoSuchKey; }
        return AreMetBy(current) ? IndexStatus.Ok : IndexStatus.PreconditionFailed;
    }

    internal void Write(ByteWriter to)
    {
        to.OptionalText(IfMatch);
        to.OptionalText(IfNoneMatch);
        to.OptionalNumber(IfModifiedSince);
        to.OptionalNumber(IfUnmodifiedSince);
        to.OptionalNumber(IfSize);
    }
}
