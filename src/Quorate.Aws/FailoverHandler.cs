using System.Net;
using Amazon.Runtime;

namespace Quorate.Aws;

/// <summary>Sends signed requests, unchanged, to one member for as long as that member is healthy.</summary>
internal sealed class FailoverHandler(Member[] members, TimeProvider time) : HttpMessageHandler
{
    private volatile int _current = Random.Shared.Next(members.Length);

    protected override HttpResponseMessage Send(HttpRequestMessage request, CancellationToken cancellationToken) =>
        SendAsync(request, cancellationToken).GetAwaiter().GetResult();

    protected override async Task<HttpResponseMessage> SendAsync(
        HttpRequestMessage request, CancellationToken cancellationToken)
    {
        if (members is [Member only]) { return await only.SendAsync(request, cancellationToken).ConfigureAwait(false); }
        Repetition repetition = await Repetition.OfAsync(request, cancellationToken).ConfigureAwait(false);
        for (int attempts = 1; ; attempts++)
        {
            Member member = await ChooseAsync(cancellationToken).ConfigureAwait(false);
            using var abandon = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            using var done = new CancellationTokenSource();
            Task watch = WatchAsync(member, abandon, done.Token);
            try
            {
                HttpResponseMessage response = await member.SendAsync(request, abandon.Token).ConfigureAwait(false);
                if (response.StatusCode >= HttpStatusCode.InternalServerError) { member.Doubt(); }
                return response;
            }
            catch (Exception e) when (Member.IsConnectionFailure(e))
            {
                member.Doubt();
                if (!repetition.IsSafe || attempts == members.Length) { throw; }
            }
            catch (OperationCanceledException)
                when (abandon.IsCancellationRequested && !cancellationToken.IsCancellationRequested)
            {
                // The SDK would have waited, so it gets an exception that it does not retry.
                if (!repetition.IsSafe || attempts == members.Length)
                {
                    throw new AmazonClientException(
                        $"The Quorate member {member.Url.Authority} stopped answering. The request may have taken "
                        + "effect, or may do so later. Further requests go to another member.");
                }
            }
            finally
            {
                await done.CancelAsync().ConfigureAwait(false);
                await watch.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing) { Array.ForEach(members, static member => member.Dispose()); }
        base.Dispose(disposing);
    }

    // If no member is ready, the request is still sent, so that the caller gets the real error.
    private async Task<Member> ChooseAsync(CancellationToken stop)
    {
        int first = _current;
        int? answering = null;
        for (int step = 0; step < members.Length; step++)
        {
            int index = (first + step) % members.Length;
            Health health = await members[index].CheckAsync(stop).ConfigureAwait(false);
            if (health == Health.Ready) { return members[_current = index]; }
            if (health == Health.Unready) { answering ??= index; }
        }

        return members[_current = answering ?? first];
    }

    // A request may take long, as an upload or a long poll does. Only the member's silence ends it.
    private async Task WatchAsync(Member member, CancellationTokenSource abandon, CancellationToken done)
    {
        do
        {
            await Task.Delay(Member.CheckInterval, time, done).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (done.IsCancellationRequested) { return; }
        }
        while (await member.CheckAsync(done).ConfigureAwait(false) != Health.Silent
            || await ChooseAsync(done).ConfigureAwait(false) == member);

        await abandon.CancelAsync().ConfigureAwait(false);
    }
}
