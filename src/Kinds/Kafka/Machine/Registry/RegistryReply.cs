using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Kafka.Machine.Access;

namespace Quorate.Kafka.Machine.Registry;

/// <summary>The reply to a command of the schema registry.</summary>
/// <param name="Error">Why nothing has changed, or None.</param>
/// <param name="Message">The error's text for the client.</param>
public sealed record RegistryReply(RegistryError Error, string Message)
{
    /// <summary>The ids or versions that the command returns.</summary>
    public ImmutableArray<int> Numbers { get; private init; } = [];

    /// <summary>The refusal of a change that needs space.</summary>
    public static RegistryReply NoSpace => new(
        RegistryError.NoSpace, "The keyspace is over its quota, or a disk is full. Delete data, or raise the quota.");

    internal static RegistryReply Malformed => new(RegistryError.BadRequest, "The command is malformed.");

    internal static RegistryReply ReadOnly =>
        new(RegistryError.NotPermitted, "The mode is READONLY. Set the mode READWRITE first.");

    /// <summary>Returns the error for a missing subject.</summary>
    public static RegistryReply NoSubject(string subject) =>
        new(RegistryError.SubjectNotFound, $"Subject '{subject}' not found.");

    /// <summary>Returns the error for a missing version.</summary>
    public static RegistryReply NoVersion(int number) =>
        new(RegistryError.VersionNotFound, $"Version {number} not found.");

    /// <summary>Returns the error for a missing right.</summary>
    public static RegistryReply Denied(AclOperation operation, string subject) => new(
        RegistryError.Denied,
        $"The user needs the right {operation} on "
        + (subject.Length == 0 ? "the cluster." : $"the topic '{SubjectNames.ResourceOf(subject).Name}'."));

    /// <summary>Decodes a reply.</summary>
    public static RegistryReply Read(ReadOnlySpan<byte> bytes)
    {
        var from = new ByteReader(bytes);
        return new((RegistryError)from.U16(), from.Text()) { Numbers = ReadNumbers(ref from) };
    }

    internal static RegistryReply Of(params IEnumerable<int> numbers) =>
        new(RegistryError.None, "") { Numbers = [.. numbers] };

    internal static RegistryReply? Authorize(StreamState state, AclOperation operation, string subject)
    {
        (AclResource resource, string name) = SubjectNames.ResourceOf(subject);
        return state.Access.Judge(operation, resource, name) == StreamError.None ? null : Denied(operation, subject);
    }

    internal static ImmutableArray<int> ReadNumbers(ref ByteReader from)
    {
        var numbers = new List<int>();
        while (from.Remaining > 0) { numbers.Add(from.VarInt32()); }
        return [.. numbers];
    }

    /// <summary>Makes the table's entry for a command. Below its feature level the command is unknown.</summary>
    internal static StreamWork WorkOf(
        RegistryWork work, int level = FeatureLevel.SchemaRegistry) => (ref command, state, to) =>
    {
        if (state.Level < level || state.IsPartitionShard)
        {
            to.U16((ushort)StreamError.UnsupportedVersion);
            return;
        }

        RegistryReply reply = work(ref command, state);
        to.U16((ushort)reply.Error);
        to.Text(reply.Message);
        foreach (int number in reply.Numbers) { to.VarInt(number); }
    };
}

/// <summary>Applies a command of the schema registry, whose first byte was read.</summary>
internal delegate RegistryReply RegistryWork(ref ByteReader command, StreamState state);
