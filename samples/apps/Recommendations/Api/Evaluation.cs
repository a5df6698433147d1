using System.Diagnostics;

/// <summary>Measures the hit rate on held-out likes, and the latency of serving, with one request per user.</summary>
internal sealed class Evaluation(Recommender model)
{
    public async Task<IResult> RunAsync(SyntheticUser[] users, Uri api, CancellationToken stop)
    {
        if (users.Length == 0) { return Results.Conflict("There are no held-out likes. Set SyntheticUsers above 0."); }

        using var http = new HttpClient { BaseAddress = api };
        List<double> milliseconds = [];
        (double hits, double baselineHits) = (0, 0);
        foreach (SyntheticUser user in users)
        {
            long start = Stopwatch.GetTimestamp();
            using HttpResponseMessage answer = await http.GetAsync($"/api/users/{user.Name}/recommendations", stop);
            milliseconds.Add(Stopwatch.GetElapsedTime(start).TotalMilliseconds);
            if (!answer.IsSuccessStatusCode) { return Results.StatusCode(StatusCodes.Status503ServiceUnavailable); }

            UserPage page = (await answer.Content.ReadFromJsonAsync<UserPage>(stop))!;
            if (!page.Likes.SequenceEqual(user.Training))
            {
                return Results.Conflict("The trainers have not applied the whole data set yet. Try again shortly.");
            }

            if (page.Recommendations.Any(one => one.Item == user.HeldOut)) { hits++; }
            if ((await model.PopularAsync(page.Likes)).Contains(user.HeldOut)) { baselineHits++; }
        }

        milliseconds.Sort();
        return Results.Ok(new
        {
            Data = "synthetic",
            Users = users.Length,
            TrainingLikes = users.Sum(static user => user.Training.Length),
            HitRate = hits / users.Length,
            BaselineHitRate = baselineHits / users.Length,
            P50Ms = Percentile(0.5),
            P99Ms = Percentile(0.99),
        });

        double Percentile(double share) => milliseconds[(int)Math.Ceiling(share * milliseconds.Count) - 1];
    }
}
