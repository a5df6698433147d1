using System.Collections.Immutable;
using Quorate.S3.Machine.Index;

namespace Quorate.S3.Door.Api.Objects;

/// <summary>The storage classes of S3. All objects are stored alike, whatever their class.</summary>
internal static class StorageClasses
{
    private const string Standard = "STANDARD";

    /// <summary>Returns the class of an object or an upload with these stored headers.</summary>
    public static string Of(ImmutableArray<NamedValue> headers) =>
        headers.AsSpan() is [{ Name: ObjectSettings.StorageClassHeader, Value: var name }, ..] ? name : Standard;

    /// <summary>Returns the label to store for a class, or null if the object is reported as STANDARD.</summary>
    /// <exception cref="S3Exception">The class is unknown.</exception>
    public static string? LabelOf(string? name) => name switch
    {
        null or "" or Standard => null,
        _ when ArchivedObjects.IsArchive(name) => name,
        "REDUCED_REDUNDANCY" or "STANDARD_IA" or "ONEZONE_IA" or "INTELLIGENT_TIERING" or "GLACIER_IR" => name,
        _ => throw new S3Exception(S3Error.InvalidStorageClass).With("StorageClassRequested", name),
    };
}
