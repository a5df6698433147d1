using System.Buffers.Binary;
using System.Text;
using Quorate.Core;

namespace Quorate.Kafka.Machine.Registry;

/// <summary>The rows of the schema registry. They are in the first shard, and all begin with <c>03 'S'</c>.</summary>
/// <remarks>
/// <code>
/// schema    'i' id u32                         StoredSchema; only its fingerprint after a permanent deletion
/// id        'f' fingerprint                    the schema's first id, u32
/// outline   'o' id u32                         the hash of the schema's outline; release 5 stored none
/// version   'v' subject 00 version u32         SubjectVersion
/// use       'u' id u32 subject 00 version u32  nothing
/// referrer  'r' subject 00 version u32 id u32  nothing
/// settings  'c' subject                        SubjectSettings; the empty subject has the defaults
/// </code>
/// </remarks>
internal static class SchemaRows
{
    /// <summary>The second byte of every row.</summary>
    public const byte Kind = (byte)'S';

    private const int PrefixBytes = 3;

    public static byte[] Schema(int id) => Row('i', Number(id));

    public static byte[] Id(UInt128 fingerprint) => Row('f', Fingerprints.BytesOf(fingerprint));

    public static byte[] Outline(int id) => Row('o', Number(id));

    public static byte[] Subjects(string prefix) => Row('v', Encoding.UTF8.GetBytes(prefix));

    public static byte[] Versions(string subject) => [.. Subjects(subject), 0];

    public static byte[] Version(string subject, int version) => Row('v', Place(subject, version));

    public static byte[] Uses(int id) => Row('u', Number(id));

    public static byte[] Use(SubjectVersion version) =>
        [.. Uses(version.Id), .. Place(version.Subject, version.Number)];

    public static byte[] Referrers(string subject, int version) => Row('r', Place(subject, version));

    public static byte[] Referrer(string subject, int version, int id) =>
        [.. Referrers(subject, version), .. Number(id)];

    public static byte[] Settings(string subject) => Row('c', Encoding.UTF8.GetBytes(subject));

    /// <summary>Returns the subject in the row of a version or a use.</summary>
    public static string SubjectIn(ReadOnlySpan<byte> row) =>
        Encoding.UTF8.GetString(row[(row[2] == 'u' ? PrefixBytes + 4 : PrefixBytes)..^5]);

    public static int LastNumberIn(ReadOnlySpan<byte> bytes) => BinaryPrimitives.ReadInt32BigEndian(bytes[^4..]);

    public static byte[] Number(int number)
    {
        byte[] bytes = new byte[4];
        BinaryPrimitives.WriteInt32BigEndian(bytes, number);
        return bytes;
    }

    /// <summary>Reads the rows with a prefix. Neither UTF-8 nor a positive number begins with FF.</summary>
    public static IEnumerable<T> Scan<T>(IStoreReader store, byte[] prefix, Func<ICursor, T> read)
    {
        using ICursor rows = store.OpenCursor(prefix, [.. prefix, 0xFF]);
        for (bool isValid = rows.SeekFirst(); isValid; isValid = rows.Next()) { yield return read(rows); }
    }

    /// <summary>Checks a row of a backup.</summary>
    public static bool IsWellFormed(ReadOnlySpan<byte> row, ReadOnlySpan<byte> value)
    {
        var reader = new ByteReader(value);
        return row[2..] switch
        {
            [(byte)'i', _, _, _, _] =>
                value.Length == Fingerprints.Length || (StoredSchema.Read(ref reader).IsValid && reader.AtEnd),
            [(byte)'f', .. var fingerprint] => fingerprint.Length == Fingerprints.Length && value.Length == 4,
            [(byte)'o', _, _, _, _] => value.Length == Fingerprints.Length,
            [(byte)'v', _, .., 0, _, _, _, _] => SubjectVersion.Read(row, value).Id >= 0,
            [(byte)'u' or (byte)'r', .. var rest] => rest.Length >= 10,
            [(byte)'c', ..] => SubjectSettings.Read(ref reader).IsValid && reader.AtEnd,
            _ => false,
        };
    }

    /// <summary>Returns the feature level that a well-formed row needs.</summary>
    public static int LevelOf(ReadOnlySpan<byte> row, ReadOnlySpan<byte> value)
    {
        var reader = new ByteReader(value);
        return (char)row[2] switch
        {
            'o' => FeatureLevel.SchemaOutlines,
            'v' when SubjectVersion.Read(row, value).Numberings != MessageNumberings.None =>
                FeatureLevel.SchemaNumberings,
            'c' => SubjectSettings.Read(ref reader).NeededLevel,
            _ => FeatureLevel.SchemaRegistry,
        };
    }

    private static byte[] Row(char table, ReadOnlySpan<byte> key) => [0x03, Kind, (byte)table, .. key];

    private static byte[] Place(string subject, int version) =>
        [.. Encoding.UTF8.GetBytes(subject), 0, .. Number(version)];
}
