using Quorate.Core;
using Quorate.Kafka.Machine.Access;

namespace Quorate.Kafka.Machine.Registry;

/// <summary>The ways in which producers number the nested messages of a Protobuf schema.</summary>
[Flags]
public enum MessageNumberings
{
    /// <summary>No producer has shown its way.</summary>
    None = 0,

    /// <summary>Map entries and groups count, as in protoc's descriptor.</summary>
    Descriptor = 1,

    /// <summary>Only the messages that the stored text declares count.</summary>
    Text = 2,
}

/// <summary>Records how a producer numbers the messages of a version whose schema has no outline.</summary>
/// <param name="Subject">The subject.</param>
/// <param name="Version">The version.</param>
/// <param name="Id">The id that the door has found under this version.</param>
/// <param name="Numbering">The producer's way.</param>
public sealed record NoteNumbering(string Subject, int Version, int Id, MessageNumberings Numbering)
{
    internal const byte Number = 0x74;

    /// <summary>Writes the command.</summary>
    public void Write(ByteWriter to)
    {
        to.U8(Number);
        to.Text(Subject);
        to.VarInt(Version);
        to.VarInt(Id);
        to.U8((byte)Numbering);
    }

    internal static RegistryReply Apply(ref ByteReader from, StreamState state)
    {
        var command = new NoteNumbering(from.Text(), from.VarInt32(), from.VarInt32(), (MessageNumberings)from.U8());
        return from.AtEnd && SubjectNames.IsValid(command.Subject)
            && command.Numbering is MessageNumberings.Descriptor or MessageNumberings.Text
            ? RegistryReply.Authorize(state, AclOperation.Write, command.Subject) ?? command.Run(state.Store)
            : RegistryReply.Malformed;
    }

    private RegistryReply Run(IStoreWriter store)
    {
        if (SchemaQueries.FindVersion(store, Subject, Version) is { } found && found.Id == Id)
        {
            (found with { Numberings = found.Numberings | Numbering }).Put(store);
        }

        return RegistryReply.Of();
    }
}
