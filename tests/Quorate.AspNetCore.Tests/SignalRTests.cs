using System.Collections.Concurrent;
using System.Globalization;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.SignalR;
using Microsoft.AspNetCore.SignalR.Client;
using Microsoft.Extensions.DependencyInjection;
using Xunit;

namespace Quorate.AspNetCore.Tests;

/// <summary>A hub whose clients are at two instances.</summary>
public sealed class SignalRTests(Members members)
{
    // Goal: clients of one group see the same messages in the same order, each once, whichever instances they and the senders are at; also when the
    // cluster loses its leader meanwhile.
    [Fact]
    public async Task All_clients_see_one_order_though_the_leader_dies()
    {
        const int Count = 1000;
        await using var room = await Room.OpenAsync(members, "order");
        Guest[] guests = [await room.EnterAsync(0, "ann"), await room.EnterAsync(1, "bob")];
        foreach (Guest guest in guests) { await room.Hubs[0].Groups.AddToGroupAsync(guest.Id, "room"); }
        int last = 0;
        Task[] senders =
        [
            .. Enumerable.Range(0, 20).Select(async sender =>
            {
                while (Interlocked.Increment(ref last) is var number and <= Count)
                {
                    await room.Hubs[sender % 2].Clients.Group("room").SendAsync("say", $"{number}");
                }
            }),
        ];
        await Eventually.TrueAsync(() => guests[0].Heard.Count > Count / 10);
        await members.KillLeaderAsync();
        await Task.WhenAll(senders);
        await Eventually.TrueAsync(() => guests.All(static guest => guest.Heard.Count >= Count));
        Assert.Equal(guests[0].Heard, guests[1].Heard);
        Assert.Equal(Enumerable.Range(1, Count), guests[0].Heard.Select(static text => int.Parse(text, CultureInfo.InvariantCulture)).Order());
    }

    // Goal: every way to address clients reaches those of both instances, and nobody else.
    [Fact]
    public async Task Messages_reach_whom_they_are_for()
    {
        await using var room = await Room.OpenAsync(members, "addresses");
        Guest[] guests = [await room.EnterAsync(0, "ann"), await room.EnterAsync(1, "ann"), await room.EnterAsync(1, "bob")];
        (string ann, string other, string bob) = (guests[0].Id, guests[1].Id, guests[2].Id);
        IHubClients clients = room.Hubs[0].Clients;
        await clients.All.SendAsync("say", "all");
        await clients.AllExcept(other).SendAsync("say", "all but one");
        await clients.User("ann").SendAsync("say", "ann");
        await clients.Users("ann", "bob").SendAsync("say", "both");
        await clients.Client(bob).SendAsync("say", "there");
        await clients.Client(ann).SendAsync("say", "here");
        await clients.Clients(ann, bob).SendAsync("say", "two");

        // Groups: to join and to leave is possible from everywhere, twice too.
        IGroupManager groups = room.Hubs[0].Groups;
        foreach (string id in new[] { ann, bob, bob }) { await groups.AddToGroupAsync(id, "g"); }
        await clients.Group("g").SendAsync("say", "group");
        await clients.GroupExcept("g", ann).SendAsync("say", "group but one");
        await groups.RemoveFromGroupAsync(bob, "g");
        await groups.RemoveFromGroupAsync(other, "g");
        await clients.Groups("g", "empty").SendAsync("say", "fewer");
        await clients.All.SendAsync("say", "end");
        await Eventually.TrueAsync(() => guests.All(static guest => guest.Heard.Contains("end")));
        Assert.Equal(["all", "all but one", "ann", "both", "two", "group", "fewer", "end"], guests[0].Heard.Where(static text => text != "here"));
        Assert.Contains("here", guests[0].Heard);
        Assert.Equal(["all", "ann", "both", "end"], guests[1].Heard);
        Assert.Equal(["all", "all but one", "both", "there", "two", "group", "group but one", "end"], guests[2].Heard);

        await guests[2].DisposeAsync();
        await clients.All.SendAsync("say", "after");
        await Eventually.TrueAsync(() => guests[1].Heard.Contains("after"));
    }

    // Goal: what a client returns comes back to whichever instance has asked.
    [Fact]
    public async Task Clients_return_results_to_any_instance()
    {
        await using var room = await Room.OpenAsync(members, "results");
        Guest guest = await room.EnterAsync(1, "ann");
        foreach (IHubContext<Chat> hub in room.Hubs)
        {
            ISingleClientProxy client = hub.Clients.Client(guest.Id);
            Assert.Equal(42, await client.InvokeAsync<int>("double", 21, default));
            Assert.Contains("odd", (await Assert.ThrowsAsync<HubException>(() => client.InvokeAsync<int>("double", -1, default))).Message, StringComparison.Ordinal);
            await Assert.ThrowsAsync<HubException>(() => client.InvokeAsync<DateTime>("double", 21, default));
        }

        Task<int> unanswered = room.Hubs[0].Clients.Client(guest.Id).InvokeAsync<int>("never", default);
        await Eventually.TrueAsync(() => guest.Heard.Contains("asked"));
        await guest.DisposeAsync();
        await Assert.ThrowsAsync<IOException>(() => unanswered.WaitAsync(Eventually.Deadline));
        Assert.Contains(
            "does not exist", (await Assert.ThrowsAsync<IOException>(() => room.Hubs[0].Clients.Client("nobody").InvokeAsync<int>("double", 1, default))).Message,
            StringComparison.Ordinal);
    }

    // Goal: what is sent while an instance is cut off reaches its clients, also if the hub was quiet before and the revisions of that time are given up.
    [Fact]
    public async Task A_quiet_hub_loses_no_message_to_compaction()
    {
        using var proxy = new CuttingProxy(members.Port);
        await using var room = await Room.OpenAsync(members, "quiet", proxy.Endpoint);
        Guest guest = await room.EnterAsync(1, "ann");
        await room.Hubs[0].Clients.All.SendAsync("say", "before");
        await Eventually.TrueAsync(() => guest.Heard.Contains("before"));
        proxy.Refuse();
        await members.Client.Kv.PutAsync("elsewhere", "1");
        await members.Client.Kv.CompactAsync((await members.Client.Kv.PutAsync("elsewhere", "2")).Revision);
        await room.Hubs[0].Clients.All.SendAsync("say", "meanwhile");
        proxy.Accept();
        await Eventually.TrueAsync(() => guest.Heard.Contains("meanwhile"));
    }

    [Fact]
    public async Task A_message_that_is_too_large_is_refused_at_once()
    {
        await using var room = await Room.OpenAsync(members, "large-messages");
        string text = new('x', 800_000);
        Assert.Contains(
            "700000 bytes", (await Assert.ThrowsAsync<InvalidOperationException>(() => room.Hubs[0].Clients.All.SendAsync("say", text))).Message, StringComparison.Ordinal);
    }

    /// <summary>The hub; all is said by the test.</summary>
    public sealed class Chat : Hub
    {
        public void Enter()
        {
        }
    }

    private sealed class NameInAddress : IUserIdProvider
    {
        public string? GetUserId(HubConnectionContext connection) => connection.GetHttpContext()?.Request.Query["name"];
    }

    /// <summary>Two instances with the hub.</summary>
    private sealed class Room(Instance[] instances) : IAsyncDisposable
    {
        private readonly List<Guest> _guests = [];

        public IHubContext<Chat>[] Hubs { get; } = [.. instances.Select(static app => app.Services.GetRequiredService<IHubContext<Chat>>())];

        public static async Task<Room> OpenAsync(Members members, string application, string? second = null) => new(await Task.WhenAll(Enumerable.Range(0, 2).Select(i =>
            Instance.StartAsync(
                i == 1 && second is not null ? second : members.ConnectionString, application, static (builder, _) =>
                {
                    builder.Configuration["Quorate:CallTimeout"] = "00:01:00"; // An election may take long on a busy machine.
                    builder.Services.AddSingleton<IUserIdProvider, NameInAddress>();
                    builder.Services.AddSignalR().AddQuorate();
                },
                static app => app.MapHub<Chat>("/chat")))));

        public async Task<Guest> EnterAsync(int instance, string name)
        {
            Guest guest = await Guest.EnterAsync(new Uri(instances[instance].Http.BaseAddress!, $"/chat?name={name}"));
            _guests.Add(guest);
            return guest;
        }

        public async ValueTask DisposeAsync()
        {
            foreach (Guest guest in _guests) { await guest.DisposeAsync(); }
            foreach (Instance instance in instances) { await instance.DisposeAsync(); }
        }
    }

    /// <summary>A client, and what it has heard.</summary>
    private sealed class Guest(HubConnection connection) : IAsyncDisposable
    {
        public ConcurrentQueue<string> Heard { get; } = new();

        public string Id => connection.ConnectionId!;

        public static async Task<Guest> EnterAsync(Uri address)
        {
            HubConnection connection = new HubConnectionBuilder().WithUrl(address).Build();
            var guest = new Guest(connection);
            connection.On<string>("say", guest.Heard.Enqueue);
            connection.On("double", static (int number) => number < 0 ? throw new InvalidOperationException("odd") : 2 * number);
            connection.On("never", async () =>
            {
                guest.Heard.Enqueue("asked");
                await RealTime.ForeverAsync();
                return 0;
            });
            await connection.StartAsync();

            // The handshake ends before the instance has joined the backplane, but a call is served only after that.
            await connection.InvokeAsync(nameof(Chat.Enter));
            return guest;
        }

        public ValueTask DisposeAsync() => connection.DisposeAsync();
    }
}
