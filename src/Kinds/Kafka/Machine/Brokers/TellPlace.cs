using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Kafka.Machine.Brokers;

/// <summary>A node tells where clients reach it; the first time it gets its number. node u64 | places. Reply: error u16.</summary>
public static class TellPlace
{
    /// <summary>First byte of the command.</summary>
    internal const byte Number = 0x14;

    private const int MostPlaces = 100;
    private const int MostHostCharacters = 255;

    /// <summary>Writes the command.</summary>
    public static void Write(ByteWriter to, NodeId node, ImmutableSortedDictionary<string, BrokerPlace> places)
    {
        to.U8(Number);
        to.U64(node.Value);
        Broker.WritePlaces(to, places);
    }

    internal static void Apply(ref ByteReader command, StreamState state, ByteWriter reply)
    {
        var node = new NodeId(command.U64());
        ImmutableSortedDictionary<string, BrokerPlace> places = Broker.ReadPlaces(ref command);
        bool isGood = command.AtEnd && places.Count <= MostPlaces && places.Values.All(static place => place.Host.Length is > 0 and <= MostHostCharacters && place.Port is > 0 and <= ushort.MaxValue);
        reply.U16((ushort)(isGood ? StreamError.None : StreamError.InvalidRequest));
        if (!isGood) { return; }
        byte[] row = StreamRows.Broker(node.Value);
        int number = state.Store.TryGet(row, out ReadOnlySpan<byte> value) ? Broker.Read(node, value).Number : 0;
        if (number == 0)
        {
            number = ++state.Head.LastBroker;
            state.IsHeadChanged = true;
        }

        var told = new ByteWriter();
        new Broker(node, number, places).Write(told);
        state.Store.Put(row, told.Written);
    }
}
