using Xunit;

namespace Quorate.Cli.Tests.Routines;

/// <summary>Members are added, replaced, restarted and removed.</summary>
public sealed class MemberRoutines : Routine
{
    [Fact]
    [Follows("deploy.md", "Start an open cluster", "Add a member")]
    [Follows("deploy.md", "Replace a member that lost its disk", "Remove a member")]
    public async Task Members_are_added_removed_and_replaced()
    {
        const string Cluster = "a=http://host1:2380,b=http://host2:2380,c=http://host3:2380";
        Follow("Start an open cluster", ("quorate health", () => Type(
            $"quorate start --name b --initial-cluster {Cluster}",
            $"quorate start --name c --initial-cluster {Cluster}")));
        await Data.CreateAsync();
        await Data.WhileWritingAsync(() =>
        {
            Follow(
                "Add a member",
                ("member add", Remove),
                ("member promote", () => Machines.Start("d", Terminal.FlagsIn(Terminal.Output))));
            Machines.Lose("b");
            Follow("Replace a member that lost its disk");
            Remove();
            Machines.Lose("a");
            Type("quorate member replace a");
        });

        void Remove()
        {
            Type("quorate member drain d");
            Follow("Remove a member");
            Machines.Lose("d");
        }
    }

    [Fact]
    [Follows("upgrade.md", "Perform a rolling upgrade")]
    [Follows("deploy.md", "Change a member's address", "Transfer leadership")]
    [Follows("scaling.md", "Take a member down for maintenance")]
    [Follows("monitoring.md", "Check whether the data is safe", "Check cluster health")]
    public async Task Members_are_restarted_one_after_another()
    {
        await BeginAsync(Founders);
        await Data.WhileWritingAsync(() =>
        {
            // UpgradeTests takes these steps from each released build.
            Read("Perform a rolling upgrade", "Stop one follower", "ready to serve client requests", "Repeat");
            foreach (string member in Founders) { Machines.Restart(member); }
            Follow("Take a member down for maintenance", ("--end", () => Machines.Restart("c")));
            Read("Change a member's address", "Restart the member with the new `--listen-peer-urls`");
            Type("quorate start --config b.json --listen-peer-urls http://moved.example.com:2380");
            Type("quorate member move-leader a --endpoints host1:2379,host2:2379,host3:2379");
            Follow("Transfer leadership");
            Shows(Machines.Address("moved", "2380"), Type("quorate member list"));
            Type(AwaitStatus);
            Shows("safe: ", Follow("Check whether the data is safe"));
            Shows("3 of 3", Follow("Check cluster health"));
        });
    }

    [Fact]
    [Follows("scaling.md", "Set the replication factor", "Split shards automatically", "Scale in", "Move a replica")]
    [Follows("scaling.md", "Tie a keyspace to a label", "Add shards to a keyspace")]
    public async Task The_cluster_scales_out_and_in()
    {
        foreach (string member in Founders.Append("d")) { Machines.SettingsOf(member)["labels"] = "fast,large"; }
        Terminal.Placeholders["update redis "] = "update redis-plain ";
        await BeginAsync(Founders);
        await Data.WhileWritingAsync(() =>
        {
            Follow("Set the replication factor");
            Type("quorate keyspace delete big --yes");
            Follow("Add shards to a keyspace");
            Follow("Split shards automatically");
            string shards = Type("quorate shard list");
            foreach (string name in Data.Shapes.Where(static one => one.Shape == "sharded").Select(static s => s.Name))
            {
                foreach (string[] row in RowsWith(name, shards)) { Type($"quorate shard split {row[0]}"); }
            }

            Follow("Tie a keyspace to a label");
            Machines.Join("d");
            Type("quorate cluster status | grep 'all replicas in place' # repeat until rebalancing has ended");
            shards = Type("quorate shard list");
            string[] shard = Data.Shapes.Where(static one => one.Shape == "sharded")
                .SelectMany(one => RowsWith(one.Name, shards))
                .First(static row => Holds(row, "a") && !Holds(row, "d"));
            Terminal.Placeholders["move 2"] = $"move {shard[0]}";
            Follow("Move a replica");
            Follow("Scale in");
            Machines.Lose("c");

            // The cluster must tolerate the next failure at once.
            Machines.Lose("a");
            Type("quorate member replace a");
        });

        static bool Holds(string[] row, string member) => row.Any(cell => cell.Split(',').Contains(member));
    }

    [Fact]
    [Follows("sites.md", "Create an available keyspace", "Add or remove a site")]
    public async Task Sites_are_added_and_removed()
    {
        // One member stands in for the three of each region.
        Terminal.Placeholders["eu,us,ap"] = "east,north,ap --replicas 1";
        Terminal.Placeholders["start ..."] = "start --config a.json";
        await BeginAsync(Founders);
        Machines.Join("d", "--zone ap/1");
        Follow("Create an available keyspace");
        Machines.Restart("a");
        Machines.Join("e", "--zone sa/1");
        await Data.WhileWritingAsync(() =>
        {
            Follow("Add or remove a site", ("site remove", () =>
                Terminal.Placeholders["carts 4"] = $"carts {RowsWith("carts", Terminal.Output)[0][1]}"));

            // All sites that had the data are replaced, one after another.
            foreach (string[] site in RowsWith("dynamodb-sites", Type("quorate site list")))
            {
                Type("quorate site add dynamodb-sites", AwaitStatus);
                Type($"quorate site remove dynamodb-sites {site[1]} --yes", AwaitStatus);
            }
        });
    }
}
