using Quorate.Core;

namespace Quorate.Doors.AccessKeys;

/// <summary>What the commands about access keys report of one. It never has the secret.</summary>
/// <param name="Id">The access key id.</param>
/// <param name="User">The qualified name of its user.</param>
/// <param name="Created">When it was created, in Unix milliseconds.</param>
/// <param name="IsValid">False if its user is gone or has another password.</param>
internal sealed record KeyInfo(string Id, string User, long Created, bool IsValid)
{
    /// <summary>Encodes a reply.</summary>
    public static ReadOnlyMemory<byte> Write(params IEnumerable<KeyInfo> keys)
    {
        var writer = new ByteWriter();
        foreach (KeyInfo key in keys)
        {
            writer.Text(key.Id);
            writer.Text(key.User);
            writer.VarInt(key.Created);
            writer.Bool(key.IsValid);
        }

        return writer.WrittenMemory;
    }

    /// <summary>Decodes a reply.</summary>
    public static List<KeyInfo> Read(ReadOnlySpan<byte> reply)
    {
        var reader = new ByteReader(reply);
        List<KeyInfo> keys = [];
        while (reader.Remaining > 0 && reader.Text() is { Length: > 0 } id)
        {
            keys.Add(new(id, reader.Text(), reader.VarInt(), reader.Bool()));
        }

        return keys;
    }
}
