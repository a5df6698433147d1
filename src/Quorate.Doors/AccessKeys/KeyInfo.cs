using Quorate.Core;
using Quorate.StateMachines.Common;

namespace Quorate.Doors.AccessKeys;

/// <summary>What the commands about access keys report of one. It never has the secret.</summary>
/// <param name="Id">The access key id.</param>
/// <param name="User">The qualified name of its user.</param>
/// <param name="Created">When it was created, in Unix milliseconds.</param>
/// <param name="IsValid">False if its user is gone, or if it has expired.</param>
internal sealed record KeyInfo(string Id, string User, long Created, bool IsValid)
{
    /// <inheritdoc cref="AccessKey.IsOfCluster"/>
    public bool IsOfCluster { get; init; }

    /// <inheritdoc cref="AccessKey.Expires"/>
    public long? Expires { get; init; }

    /// <summary>True if that time has passed.</summary>
    public bool HasExpired { get; init; }

    /// <summary>Describes a key at a time in Unix milliseconds.</summary>
    public static KeyInfo Of(AccessKey key, long now, bool isValid = true) =>
        new(key.Id, key.User, key.Created, isValid && !(key.Expires <= now))
        {
            IsOfCluster = key.IsOfCluster,
            Expires = key.Expires,
            HasExpired = key.Expires <= now,
        };

    /// <summary>Encodes a reply.</summary>
    public static ReadOnlyMemory<byte> Write(params IReadOnlyList<KeyInfo> keys)
    {
        var writer = new ByteWriter();
        foreach (KeyInfo key in keys)
        {
            writer.Text(key.Id);
            writer.Text(key.User);
            writer.VarInt(key.Created);
            writer.Bool(key.IsValid);
        }

        writer.Text(""); // Earlier releases stop reading here.
        foreach (KeyInfo key in keys)
        {
            writer.Bool(key.IsOfCluster);
            writer.Bool(key.HasExpired);
            writer.VarInt(key.Expires ?? 0);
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

        for (int i = 0; i < keys.Count && reader.Remaining > 0; i++)
        {
            keys[i] = keys[i] with
            {
                IsOfCluster = reader.Bool(),
                HasExpired = reader.Bool(),
                Expires = reader.VarInt() is > 0 and long time ? time : null,
            };
        }

        return keys;
    }
}
