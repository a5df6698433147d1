using Google.Protobuf.Collections;
using Google.Protobuf.Reflection;

namespace Quorate.Kafka.Schemas.Protobuf;

/// <summary>The positions by which a record names its message.</summary>
internal static class ProtoIndexes
{
    /// <summary>Lists the index of each ordinary message among its counted siblings, depth first.</summary>
    public static IEnumerable<int> Of(ProtoMessage owner, Func<ProtoMessage, bool> counts) =>
        owner.Nested.Values.Where(counts).Index().Where(static one => one.Item.IsOrdinary)
            .SelectMany(one => Of(one.Item, counts).Prepend(one.Index));

    /// <summary>Returns a descriptor in which the messages that the text does not declare come last.</summary>
    public static FileDescriptorProto Reorder(ProtoFile file)
    {
        FileDescriptorProto copy = file.Proto.Clone();
        Reorder(file.Root, copy.MessageType);
        return copy;
    }

    private static void Reorder(ProtoMessage? owner, RepeatedField<DescriptorProto> messages)
    {
        DescriptorProto[] ordered = [.. messages.OrderBy(one => Find(one) is { IsCounted: false })];
        messages.Clear();
        messages.Add(ordered);
        foreach (DescriptorProto message in ordered) { Reorder(Find(message), message.NestedType); }

        // A flawed file can declare a name twice.
        ProtoMessage? Find(DescriptorProto message) => owner?.Nested.GetValueOrDefault(message.Name);
    }
}
