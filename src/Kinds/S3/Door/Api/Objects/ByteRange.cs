using System.Globalization;

namespace Quorate.S3.Door.Api.Objects;

/// <summary>A range of an object's bytes.</summary>
/// <param name="Offset">The position of the first byte.</param>
/// <param name="Length">The number of bytes.</param>
internal readonly record struct ByteRange(long Offset, long Length)
{
    /// <summary>The header with the range of a copy.</summary>
    public const string CopyHeader = "x-amz-copy-source-range";

    /// <summary>The position after the last byte.</summary>
    public long End => Offset + Length;

    /// <summary>Reads a Range header. Like S3, it returns null for several ranges and for invalid syntax.</summary>
    /// <exception cref="S3Exception">The range contains no byte of the object.</exception>
    public static ByteRange? OfRead(string? header, long size)
    {
        if (!TryParse(header, out long? first, out long? last)) { return null; }
        if (size == 0 && first is null && last > 0) { return null; } // A suffix may be longer than the object.
        long offset = first ?? Math.Max(0, size - last!.Value);
        long end = first is not null && last < size ? last.Value + 1 : size;
        return offset < size
            ? new(offset, end - offset)
            : throw new S3Exception(S3Error.InvalidRange).With("RangeRequested", header!).With("ActualObjectSize", size)
                .WithHeader("Content-Range", $"bytes */{size}");
    }

    /// <summary>Reads x-amz-copy-source-range, which names both ends and is not clipped.</summary>
    public static ByteRange OfCopy(string? header, long size)
    {
        if (header is null) { return new(0, size); }
        if (!TryParse(header, out long? first, out long? last) || first is null || last is null)
        {
            throw Invalid($"The {CopyHeader} value must be of the form bytes=first-last where first and last are the "
                + "zero-based offsets of the first and last bytes to copy");
        }

        return last < size ? new(first.Value, last.Value - first.Value + 1)
            : first < size ? throw Invalid($"Range specified is not valid for source object of size: {size}")
            : throw ApiErrors.InvalidRequest("The specified copy range is invalid for the source object size");

        S3Exception Invalid(string message) => ApiErrors.InvalidArgument(message).WithArgument(CopyHeader, header);
    }

    private static bool TryParse(ReadOnlySpan<char> header, out long? first, out long? last)
    {
        const string Unit = "bytes=";
        first = last = null;
        int dash = header.IndexOf('-');
        return header.StartsWith(Unit, StringComparison.OrdinalIgnoreCase) && dash >= 0
            && TryParseEnd(header[Unit.Length..dash], out first) && TryParseEnd(header[(dash + 1)..], out last)
            && (first ?? last) is not null && !(first > last);
    }

    private static bool TryParseEnd(ReadOnlySpan<char> digits, out long? position)
    {
        position = digits.IsEmpty ? null
            : long.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out long number) ? number
            : long.MaxValue;
        return !digits.ContainsAnyExceptInRange('0', '9');
    }
}
