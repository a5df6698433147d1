using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Kafka.Machine.Brokers;

/// <summary>A node as clients of such a keyspace know it.</summary>
/// <param name="Node">The node.</param>
/// <param name="Number">Its number there, from 1: clients have only 32 bits for it. No other node ever gets it.</param>
/// <param name="Places">Where it listens, by the listener's name: clients are told the one of the port that they ask at.</param>
public sealed record Broker(NodeId Node, int Number, ImmutableSortedDictionary<string, BrokerPlace> Places)
{
    /// <summary>Reads it from its row's value.</summary>
    public static Broker Read(NodeId node, ReadOnlySpan<byte> value)
    {
        var reader = new ByteReader(value);
        int number = (int)reader.VarUInt();
        return new Broker(node, number, ReadPlaces(ref reader));
    }

    /// <summary>Writes its row's value.</summary>
    public void Write(ByteWriter to)
    {
        to.VarUInt((ulong)Number);
        WritePlaces(to, Places);
    }

    /// <summary>Writes where a node listens.</summary>
    internal static void WritePlaces(ByteWriter to, ImmutableSortedDictionary<string, BrokerPlace> places)
    {
        to.VarUInt((ulong)places.Count);
        foreach ((string listener, BrokerPlace place) in places)
        {
            to.Text(listener);
            to.Text(place.Host);
            to.VarUInt((ulong)place.Port);
        }
    }

    /// <summary>Reads the same.</summary>
    internal static ImmutableSortedDictionary<string, BrokerPlace> ReadPlaces(ref ByteReader reader)
    {
        var places = ImmutableSortedDictionary.CreateBuilder<string, BrokerPlace>(StringComparer.Ordinal);
        for (int left = reader.ReadCount(reader.Remaining); left > 0; left--)
        {
            places[reader.Text()] = new(reader.Text(), reader.ReadCount(int.MaxValue));
        }

        return places.ToImmutable();
    }
}

/// <summary>Where clients connect.</summary>
/// <param name="Host">A name or an address that they can reach.</param>
/// <param name="Port">The port.</param>
public readonly record struct BrokerPlace(string Host, int Port);
