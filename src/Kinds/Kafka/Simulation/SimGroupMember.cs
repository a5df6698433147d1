using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Groups;
using Quorate.Simulation;

namespace Quorate.Kafka.Simulation;

/// <summary>
/// A member of a consumer group, as Kafka's own client is one: it joins, gives all their parts if it leads, asks for its own, and joins anew when it hears that others do. One request
/// at a time. src: AbstractCoordinator, ConsumerCoordinator.
/// </summary>
/// <param name="cluster">The cluster.</param>
/// <param name="client">Its connection.</param>
/// <param name="group">The group.</param>
/// <param name="topic">What all its members read.</param>
/// <param name="partitions">How many partitions that has.</param>
/// <param name="instance">The name by which its place is kept; null if it has none.</param>
/// <param name="isOld">It joins as clients did before they were given an id first.</param>
internal sealed partial class SimGroupMember(
    SimCluster cluster, SimKafkaClient client, string group, string topic, int partitions, string? instance, bool isOld)
{
    /// <summary>Milliseconds of silence after which it is put out: no group takes less.</summary>
    public const int SessionMillis = 6_000;

    private const int RebalanceMillis = 1_000; // The others wait so long for it to join anew.
    private const string Protocol = "range";

    private string _id = "";

    /// <summary>Who it is for the others.</summary>
    public string Name => instance ?? _id;

    /// <summary>The last generation that it was in.</summary>
    public int Generation { get; private set; } = -1;

    /// <summary>The partitions that it may read; null if it has to join.</summary>
    public IReadOnlyList<int>? Parts { get; private set; }

    /// <summary>The others join anew: it has a while to tell how far it is, and is to join too.</summary>
    public bool IsCalled { get; private set; }

    /// <summary>Another one has its place.</summary>
    public bool IsShutOut { get; private set; }

    /// <summary>Joins, and asks for its part: it has one then, if all went well.</summary>
    public void Join(Action done)
    {
        if (ConsumerId is not null)
        {
            JoinOrAdopt(done);
            return;
        }

        (Parts, IsCalled) = (null, false);
        bool hasInstance = !isOld || instance is not null;
        client.Ask(
            11, hasInstance ? (short)5 : (short)2,
            to =>
            {
                to.String(group);
                to.Int32(SessionMillis);
                to.Int32(RebalanceMillis);
                to.String(_id);
                if (hasInstance) { to.String(instance); }
                to.String("consumer");
                to.List([Protocol], (each, name) =>
                {
                    each.String(name);
                    each.Blob(Subscription());
                });
            },
            answer =>
            {
                if (answer is null)
                {
                    done();
                    return;
                }

                answer.Int32();
                var error = (StreamError)answer.Int16();
                int generation = answer.Int32();
                answer.String();
                string leader = answer.String();
                string id = answer.String();
                string[] members = [.. answer.List(each =>
                {
                    string member = each.String();
                    if (hasInstance) { each.NullableString(); }
                    each.Bytes();
                    return member;
                })];
                if (error is StreamError.None or StreamError.MemberIdRequired) { _id = id; }
                if (error == StreamError.MemberIdRequired)
                {
                    Join(done);
                    return;
                }

                Hear(error);
                if (error != StreamError.None)
                {
                    done();
                    return;
                }

                Generation = generation;
                Sync(leader == id ? Share(members) : [], done);
            },
            RebalanceMillis);
    }

    /// <summary>Gives a sign of life.</summary>
    public void Beat(Action done)
    {
        if (ConsumerId is null) { BeatClassic(done); }
        else { SendHeartbeat(Generation, done); }
    }

    private void BeatClassic(Action done) => client.Ask(12, 3, to =>
    {
        to.String(group);
        WriteClaim(to);
    }, answer =>
    {
        answer?.Int32();
        if (answer is not null) { Hear((StreamError)answer.Int16()); }
        done();
    });

    /// <summary>Leaves, as clients do that are closed.</summary>
    public void Leave(Action done)
    {
        if (ConsumerId is null) { LeaveClassic(done); }
        else { SendHeartbeat(instance is null ? ConsumerReport.Leaves : ConsumerReport.StepsAway, done); }
    }

    private void LeaveClassic(Action done) => client.Ask(13, 3, to =>
    {
        to.String(group);
        to.List([_id], (each, id) =>
        {
            each.String(id);
            each.String(instance);
        });
    }, _ => done());

    /// <summary>Asks how far the group is in its partitions: takes a partition and an offset each, -1 if there is none; null: not now.</summary>
    /// <param name="isStable">It waits for open transactions that are about to change that.</param>
    /// <param name="done">Takes it.</param>
    public void FindOffsets(bool isStable, Action<IReadOnlyList<(int Place, long Offset)>?> done) => client.Ask(9, 7, to =>
    {
        to.String(group);
        to.List([topic], (each, name) =>
        {
            each.String(name);
            each.List(Parts!, static (one, place) => one.Int32(place));
            each.Tags();
        });
        to.Bool(isStable);
        to.Tags();
    }, answer =>
    {
        answer?.Int32();
        List<(int Place, long Offset, StreamError Error)>? found = answer?.List(static from =>
        {
            from.String();
            List<(int, long, StreamError)> offsets = from.List(static each =>
            {
                int place = each.Int32();
                long offset = each.Int64();
                each.Int32();
                each.NullableString();
                var error = (StreamError)each.Int16();
                each.Tags();
                return (place, offset, error);
            });
            from.Tags();
            return offsets;
        }).SelectMany(static each => each).ToList();
        StreamError worst = found?.Select(static each => each.Error).FirstOrDefault(static error => error != StreamError.None) ?? StreamError.CoordinatorNotAvailable;
        cluster.Demand(worst is StreamError.None or StreamError.CoordinatorNotAvailable or StreamError.UnstableOffsetCommit, SimCheck.Answers, $"a member that asks for offsets is answered {worst}");
        done(worst == StreamError.None ? [.. found!.Select(static each => (each.Place, each.Offset))] : null);
    });

    /// <summary>Tells how far it is: takes true if that holds, false if it was refused, null if nobody knows.</summary>
    public void Tell(IReadOnlyCollection<(int Place, long Offset)> offsets, Action<bool?> done) => client.Ask(8, 7, to =>
    {
        to.String(group);
        WriteClaim(to);
        WriteOffsets(to, offsets);
    }, answer =>
    {
        answer?.Int32();
        StreamError error = answer is null ? StreamError.CoordinatorNotAvailable : SimTransactionalId.ReadFirst(answer);
        Hear(error);
        done(error == StreamError.None ? true : error == StreamError.CoordinatorNotAvailable ? null : false);
    });

    /// <summary>Writes who it says to be.</summary>
    public void WriteClaim(WireWriter to)
    {
        to.Int32(Generation);
        to.String(_id);
        to.String(instance);
    }

    /// <summary>Writes how far it is.</summary>
    public void WriteOffsets(WireWriter to, IReadOnlyCollection<(int Place, long Offset)> offsets) => to.List([topic], (each, name) =>
    {
        each.String(name);
        each.List(offsets, static (one, told) =>
        {
            one.Int32(told.Place);
            one.Int64(told.Offset);
            one.Int32(-1);
            one.String(null);
            one.Tags();
        });
        each.Tags();
    });

    private void Sync(IReadOnlyCollection<(string Member, byte[] Part)> parts, Action done) => client.Ask(
        14, 3,
        to =>
        {
            to.String(group);
            WriteClaim(to);
            to.List(parts, static (each, part) =>
            {
                each.String(part.Member);
                each.Blob(part.Part);
            });
        },
        answer =>
        {
            if (answer is not null)
            {
                answer.Int32();
                var error = (StreamError)answer.Int16();
                Hear(error);
                if (error == StreamError.None) { Parts = ReadPart((answer.Bytes() ?? default).ToArray()); }
            }

            done();
        },
        RebalanceMillis);

    private void Hear(StreamError error)
    {
        switch (error)
        {
            case StreamError.None or StreamError.CoordinatorNotAvailable:
                break;
            case StreamError.RebalanceInProgress:
                IsCalled = true;
                break;
            case StreamError.IllegalGeneration:
                Parts = null;
                break;
            case StreamError.UnknownMemberId:
                (_id, Parts) = ("", null);
                break;
            case StreamError.FencedInstanceId when instance is not null:
                IsShutOut = true;
                break;
            default:
                cluster.Demand(false, SimCheck.Answers, $"member {Name} of {group} is answered {error}");
                break;
        }
    }

    // As Kafka's: version, topics, nothing of its own.
    private byte[] Subscription()
    {
        var bytes = new WireWriter();
        bytes.Int16(0);
        bytes.List([topic], static (each, name) => each.String(name));
        bytes.Count(-1);
        return bytes.Bytes.ToArray();
    }

    // With each generation the partitions go to others. Who gets none is left out.
    private List<(string, byte[])> Share(string[] members)
    {
        Array.Sort(members, StringComparer.Ordinal);
        return [.. Enumerable.Range(0, partitions).GroupBy(place => members[(place + Generation) % members.Length]).Select(part =>
        {
            var bytes = new WireWriter();
            bytes.Int16(0);
            bytes.List([topic], (each, name) =>
            {
                each.String(name);
                each.List([.. part], static (one, place) => one.Int32(place));
            });
            bytes.Count(-1);
            return (part.Key, bytes.Bytes.ToArray());
        })];
    }

    private static List<int> ReadPart(byte[] part)
    {
        if (part.Length == 0) { return []; }
        var reader = new WireReader(part);
        reader.Int16();
        return reader.List(static from =>
        {
            from.String();
            return from.List(static each => each.Int32());
        }).SingleOrDefault([]);
    }
}
