using System.Globalization;

namespace Quorate.S3.Machine.Index;

/// <summary>Identifies a version of an object.</summary>
/// <param name="Value">The version's sequence number, or 0 for the null version.</param>
public readonly record struct VersionId(ulong Value)
{
    /// <summary>The version that is written while versioning is not enabled.</summary>
    public static VersionId Null => default;

    /// <summary>True for <see cref="Null"/>.</summary>
    public bool IsNull => Value == 0;

    /// <summary>Parses the result of <see cref="ToString"/>.</summary>
    public static bool TryParse(ReadOnlySpan<char> text, out VersionId id)
    {
        bool isNumber = UploadId.TryParse(text, out UploadId number);
        id = new(number.Value);
        return isNumber || text is "null";
    }

    /// <summary>Returns the id as clients see it.</summary>
    public override string ToString() => IsNull ? "null" : $"{Value:x16}";
}

/// <summary>Identifies a multipart upload.</summary>
/// <param name="Value">The upload's sequence number, which is never 0.</param>
public readonly record struct UploadId(ulong Value)
{
    /// <summary>Parses the result of <see cref="ToString"/>.</summary>
    public static bool TryParse(ReadOnlySpan<char> text, out UploadId id)
    {
        bool isHex =
            ulong.TryParse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ulong value);
        id = new(isHex && text.Length == 16 ? value : 0);
        return id.Value != 0;
    }

    /// <summary>Returns the id as clients see it.</summary>
    public override string ToString() => $"{Value:x16}";
}
